# A playbook with a package, a template, a service and a handler.
# slow: Ansible is large and slow
# before: mkdir -p /srv/play; sed -n 's/^#|//p' /srv/vendor/install.sh >/srv/play/site.yml
# before: echo 'server { listen {{ port }}; return 200 "from {{ inventory_hostname }}"; }' >/srv/play/site.j2
# command: ansible-playbook -c local -i localhost, /srv/play/site.yml
# shows: + package nginx 1.
# shows: + start nginx.service
# shows: /etc/nginx/conf.d/site.conf
# works: curl -fsS http://127.0.0.1:8080/ | grep 'from localhost'
#|- hosts: all
#|  vars: { port: 8080 }
#|  tasks:
#|    - package: { name: nginx }
#|    - template: { src: site.j2, dest: /etc/nginx/conf.d/site.conf }
#|      notify: reload
#|    - service: { name: nginx, state: started, enabled: true }
#|  handlers:
#|    - name: reload
#|      service: { name: nginx, state: reloaded }
