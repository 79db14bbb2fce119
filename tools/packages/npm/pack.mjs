// Writes the folders to pack into $packed: oncelog, which the scripts were compiled into, and one for the program of each platform.
// npm installs only the one whose "os" and "cpu" fit. These have a scope, because npm can refuse a name like oncelog-win32-x64 as spam.
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'

const { packed, BINARIES, LICENSES, VERSION: version, npm: name, npm_scope: scope, repository: address } = process.env
const write = (file, content) => { writeFileSync(`${packed}/${file}`, JSON.stringify(content, null, 2) + '\n') }

const main = JSON.parse(readFileSync('package.json', 'utf8'))
delete main.devDependencies
// npm accepts packages only from the repository that they name.
const common = { version, license: main.license, repository: { type: 'git', url: `git+https://github.com/${address}.git` } }
const licenses = 'third-party-licenses.txt'
const optionalDependencies = {}
for (const [os, goos] of [['linux', 'linux'], ['darwin', 'darwin'], ['win32', 'windows']]) {
  for (const [cpu, goarch] of [['x64', 'amd64'], ['arm64', 'arm64']]) {
    const program = os === 'win32' ? 'oncelog.exe' : 'oncelog'
    const source = `${BINARIES}/${goos}-${goarch}/${program}`
    if (!existsSync(source)) continue
    const platform = `${os}-${cpu}`
    mkdirSync(`${packed}/${platform}`, { recursive: true })
    copyFileSync(source, `${packed}/${platform}/${program}`)
    copyFileSync(LICENSES, `${packed}/${platform}/${licenses}`)
    write(`${platform}/package.json`, {
      ...common, name: `${scope}/${platform}`, description: `The program of oncelog for ${os} on ${cpu}`, os: [os], cpu: [cpu],
      files: [program, licenses]
    })
    optionalDependencies[`${scope}/${platform}`] = version
  }
}
write('oncelog/package.json', { ...main, ...common, name, optionalDependencies })
