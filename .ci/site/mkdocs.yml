# The settings of make site. The program build adds the pages and the navigation.
# Set no repo_url and no font: with either, the theme fetches from other hosts.
site_name: golem
site_description: Plan, apply and undo for a Linux host
use_directory_urls: false
theme:
  name: material
  font: false
  icon:
    logo: material/script-text-outline
  features: [content.code.copy, navigation.sections]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle: { icon: material/weather-night, name: Dark colours }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle: { icon: material/weather-sunny, name: Light colours }
extra_css: [manual.css]
plugins: [search]
extra:
  generator: false
  # The search ranks titles first. These are the words that people look for, and that a page's title lacks.
  keywords:
    adopt.html: [adopt, import]
    backup.html: [backup]
    checks.html: [checks, health]
    containers.html: [compose, docker]
    fleet.html: [fleet, inventory, sudo, password, bastion]
    restore.html: [restore, rebuild]
    status.html: [status, monitoring]
    troubleshooting.html: [troubleshooting]
    undo.html: [rollback, destroy]
