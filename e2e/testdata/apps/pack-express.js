// Copies Debian's Express to ./package, with the modules that it loads as bundled dependencies.
const fs = require('fs'), { execFileSync } = require('child_process')
require('express')
const names = new Set(Object.keys(require.cache).map(file => (file.match(/^\/usr\/share\/nodejs\/(?:express\/node_modules\/)?([^/]+)\//) || [])[1]))
const bundled = [...names].filter(name => name && name != 'express')
function copy(name, to, more) {
  fs.mkdirSync(to, { recursive: true })
  if (!fs.existsSync(`${to}/package.json`)) execFileSync('cp', ['-rLT', `/usr/share/nodejs/${name}`, to]) // Debian 13's Express has one
  const { version, main, exports, type } = JSON.parse(fs.readFileSync(`${to}/package.json`))
  fs.writeFileSync(`${to}/package.json`, JSON.stringify({ name, version, main, exports, type, ...more }))
}
copy('express', 'package', { dependencies: Object.fromEntries(bundled.map(name => [name, '*'])), bundleDependencies: bundled })
for (const name of bundled) copy(name, `package/node_modules/${name}`)
