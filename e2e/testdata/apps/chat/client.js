// client.js DOMAIN stays connected through nginx, and prints the greeting of each server that it reaches.
require('socket.io-client')('http://127.0.0.1', {
  transports: ['websocket'], extraHeaders: { host: process.argv[2] }, reconnectionDelay: 1, reconnectionDelayMax: 100,
}).on('message', console.log)
