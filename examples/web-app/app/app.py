"""Counts its visits in PostgreSQL. It stands in for your application."""
import os
from http.server import BaseHTTPRequestHandler, HTTPServer

import psycopg2


def query(sql):
    db = psycopg2.connect(os.environ["DATABASE_URL"])
    try:
        with db, db.cursor() as rows:
            rows.execute(sql)
            return rows.fetchone() if rows.description else None
    finally:
        db.close()


class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/":
            query("INSERT INTO visits DEFAULT VALUES")
        (visits,) = query("SELECT count(*) FROM visits")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"visits: {visits}\n".encode())


query("CREATE TABLE IF NOT EXISTS visits (at timestamptz DEFAULT now())")
HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Page).serve_forever()
