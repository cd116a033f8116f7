# apt-get asks its own question, and nginx answers after "yes".
# slow: TestTryWithPackages installs nginx, too
# command: apt-get install nginx
# asks: Do you want to continue? => y
# shows: + package nginx 1.
# shows: + start nginx.service
# works: curl -fsS http://127.0.0.1/ | grep 'Welcome to nginx'; test -z "$(dpkg --verify nginx nginx-common)"
