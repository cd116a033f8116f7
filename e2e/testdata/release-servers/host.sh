
systemctl start postgresql.service
(cd / && runuser -u postgres -- psql -Xq -c "CREATE USER found PASSWORD 'found'" -c 'CREATE DATABASE found')
