import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the path of the program. It is in a package of its own for each platform, of which npm installs the one for this computer. */
export function program(): string {
  const own = JSON.parse(readFileSync(join(__dirname, 'package.json'), 'utf8')) as { optionalDependencies: Record<string, string> }
  const platform = `${process.platform}-${process.arch}`
  const dependency = Object.entries(own.optionalDependencies).find(([name]) => name.endsWith(`/${platform}`))
  if (dependency === undefined) throw new Error(`oncelog has no program for ${platform}`)
  const [name, version] = dependency
  try {
    return require.resolve(`${name}/oncelog${process.platform === 'win32' ? '.exe' : ''}`)
  } catch (cause) {
    throw new Error(`the package ${name} is missing, which has the program for this computer. ` +
      `If you have installed oncelog from a file, install the file of this package, too. If it is from a registry: npm install ${name}@${version}`, { cause })
  }
}
