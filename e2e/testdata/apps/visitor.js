// visitor.js DOMAIN PATH asks nginx forty times a second until SIGTERM, half by POST. It prints a line for each request.
const [host, path] = process.argv.slice(2)
let count = 0
const timer = setInterval(() => {
  const id = `${process.pid}-${count}`, method = count++ % 2 ? 'POST' : 'GET'
  const report = text => console.log(method, id, JSON.stringify(text.slice(0, 80)))
  require('http').request({ host: '127.0.0.1', path: `${path}?${id}`, method, headers: { host }, agent: false }, answer => {
    let text = `${answer.statusCode} `
    answer.on('data', part => text += part).on('end', () => report(text)).on('error', error => report(error.message))
  }).on('error', error => report(error.message)).end(method == 'POST' ? 'a=b' : undefined)
}, 25)
process.on('SIGTERM', () => clearInterval(timer))
