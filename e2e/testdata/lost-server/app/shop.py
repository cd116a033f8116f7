"""A shop with an encrypted row in PostgreSQL, a row in MariaDB and an upload. Each start and migration logs the rows that it finds."""
import base64, http.server, os, sys, time

import psycopg2, pymysql
from cryptography.fernet import Fernet

cipher = Fernet(base64.urlsafe_b64encode(os.environ["ROW_KEY"].encode()))


def query(connection, *statement):
    cursor = connection.cursor()
    cursor.execute(*statement)
    rows = [row[0] for row in cursor] if cursor.description else []
    connection.commit()
    connection.close()
    return rows


def orders(*statement):
    return query(psycopg2.connect(os.environ["DATABASE_URL"]), *statement)


def posts(*statement):
    return query(pymysql.connect(host="127.0.0.1", user="blog", password=os.environ["BLOG_PASSWORD"], database="blog"), *statement)


def page():
    found = [cipher.decrypt(row.encode()).decode() for row in orders("SELECT text FROM orders")]
    return " ".join(["found:"] + found + posts("SELECT text FROM posts") + os.listdir(os.environ["UPLOADS"])) + "\n"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        text = page()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())

    def do_POST(self):
        orders("INSERT INTO orders VALUES (%s)", [cipher.encrypt(b"order").decode()])
        posts("INSERT INTO posts VALUES ('post')")
        with open(os.environ["UPLOADS"] + "/photo.jpg", "w") as upload:
            upload.write("a photo\n")
        self.do_GET()


if sys.argv[1] == "migrate":
    orders("CREATE TABLE IF NOT EXISTS orders (text text)")
    posts("CREATE TABLE IF NOT EXISTS posts (text text)")
with open("/var/tmp/shop-starts", "a") as log:
    log.write(sys.argv[1] + " " + page())
if sys.argv[1] == "serve":
    http.server.HTTPServer(("127.0.0.1", 8000), Handler).serve_forever()
if sys.argv[1] == "mail":
    time.sleep(86400)
