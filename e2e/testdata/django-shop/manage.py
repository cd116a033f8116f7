import os
import sys

from django.core.management import execute_from_command_line

from shop.steps import reach

reach(sys.argv[1])
os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
execute_from_command_line()
