"""browse.py URL WIDTH STEP… opens the site in Chromium, and prints JSON with what it saw at each step.

A step is a page's path, or "?" and a word to search for. With GOLEM_SCREENSHOTS=DIR, each step leaves a picture there.
"""

import json
import os
import re
import shutil
import sys

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.support.ui import WebDriverWait

OBSERVE = """
const all = selector => [...document.querySelectorAll(selector)]
const local = link => link.href.replace(arguments[0], '').split(/[?#]/)[0]
return {
  Text: document.body.innerText,
  Width: document.documentElement.scrollWidth,
  Fetched: performance.getEntriesByType('resource').map(entry => entry.name),
  Pictures: all('img').filter(image => image.naturalWidth > 0).length,
  Colours: new Set(all('.highlight span').map(span => getComputedStyle(span).color)).size,
  Navigation: all('.md-nav--primary a').map(local),
  Parts: all('.md-nav--primary > ul > li > label').filter(label => label.htmlFor != '__toc').map(label => label.textContent.trim()),
  Results: all('.md-search-result__item > a:first-child').map(local),
  Tags: [...new Set(all('*').map(element => element.localName))],
}
"""

# The word arrives whole, so that no result is for its first letters.
SEARCH = """
const field = document.forms.search.query
field.value = arguments[0]
field.dispatchEvent(new Event('keyup'))
"""

base, width, *steps = sys.argv[1:]
options = webdriver.ChromeOptions()
for flag in "headless disable-gpu disable-quic no-first-run disable-background-networking disable-component-update disable-sync".split():
    options.add_argument("--" + flag)
options.add_argument("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
if os.geteuid() == 0:
    options.add_argument("--no-sandbox")

seen = {}
with webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options) as browser:
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": int(width), "height": 1400, "deviceScaleFactor": 1, "mobile": False})
    for step in steps:
        page, _, word = step.partition("?")
        browser.get(base + page)
        if word:
            controls = browser.find_elements("css selector", ".md-header__button[for=__search], .md-search__input")
            next(control for control in controls if control.is_displayed()).click()
            browser.execute_script(SEARCH, word)
            WebDriverWait(browser, 120).until(lambda _: "matching" in browser.find_element("class name", "md-search-result__meta").text)
        seen[step] = browser.execute_script(OBSERVE, base)
        if directory := os.environ.get("GOLEM_SCREENSHOTS"):
            browser.save_screenshot(os.path.join(directory, re.sub(r"\W+", "-", f"{width} {step}") + ".png"))
json.dump(seen, sys.stdout)
