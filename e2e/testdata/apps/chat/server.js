// A socket.io server whose handler of SIGTERM leaves the WebSockets open. / redirects to /page.
const fs = require('fs'), { Server } = require('socket.io')
const release = fs.readFileSync('public/release', 'utf8'), fault = fs.readFileSync('fault', 'utf8')
const config = fs.existsSync('etc/config.json') ? require('./etc/config.json') : {}
const server = require('http').createServer((request, answer) => {
  const [path, query] = request.url.split('?')
  if (request.method == 'POST') fs.appendFileSync(`${process.env.HOME}/posts`, query + '\n')
  if (path == '/') answer.writeHead(302, { location: `https://${request.headers.host}/page` }).end()
  else if (path == '/events') answer.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: first\n\n')
  else if (path == '/about') answer.end(`${config.word} ${process.env.GOLEM_COMMIT}`)
  else answer.writeHead(fault == '500' ? 500 : 200).end(release)
}).listen(process.env.PORT, '127.0.0.1')
new Server(server).on('connection', client => client.send(`${release} on ${process.env.PORT}`))
process.on('SIGTERM', () => server.close(() => process.exit()))
