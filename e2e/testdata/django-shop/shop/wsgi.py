import os
import sys

from django.core.wsgi import get_wsgi_application

from shop.steps import reach

reach("import" if "--check-config" in sys.argv else "start")
os.environ["DJANGO_SETTINGS_MODULE"] = "shop.settings"
application = get_wsgi_application()
