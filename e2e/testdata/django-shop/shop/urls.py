from django.conf import settings
from django.contrib.auth.models import User
from django.http import HttpResponse
from django.urls import path

from shop.steps import reach
from shop.version import NUMBER


def page(request):
    """Says the version of the loaded code, and that of a file which it reads now."""
    User.objects.count()
    return HttpResponse(f"code {NUMBER} page {(settings.BASE_DIR / 'page.txt').read_text()}")


def health(request):
    reach("health")
    return page(request)


urlpatterns = [path("", page), path("health", health)]
