import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { Script } from 'node:vm'
import { packageFilesIn } from '../../packages/server/src/base/package-files.ts'
import { queryProcess, queryProcessName } from '../../packages/synod/src/sqlite/operator/query-programs.ts'
import { refreshCommand } from './fresh-bundle.ts'
import { commandFolder, serverFolder, threads } from './rolldown.config.ts'
import { runEmbedded } from './run-embedded.ts'

// Builds `synod` as one file: a copy of this Node.js with the bundled command and the pages as assets. An argument
// names the file.

const output = resolve(
  process.argv[2] ?? join(serverFolder, '../../dist', process.platform === 'win32' ? 'synod.exe' : 'synod'),
)
const pages = ['dist/site', 'dist/console-page']

/**
 * The executable's first code. The executable has no `node --eval`, so two arguments stand in for the programs that
 * Synod starts with it: `exitNow` of the server uses the first, and a member runs an operator's query with the second.
 */
const main = `
  if (process.argv[2] === '--exit-with') process.exit(Number(process.argv[3]))
  else if (process.argv[2] === '--${queryProcessName}') eval(process.getBuiltinModule('node:sea').getAsset('${queryProcessName}', 'utf8'))
  else ${starter('main.cjs')}`

/** Returns JavaScript that runs one of the bundle's programs from the executable's assets. */
function starter(program: string): string {
  return `(${String(runEmbedded)})(${JSON.stringify(commandFolder)}, ${JSON.stringify(program)})`
}

/** The contents of the assets, by name. */
function assets(): Map<string, string | Uint8Array> {
  const found = new Map<string, string | Uint8Array>()
  const add = (file: string): unknown =>
    found.set(file.slice(serverFolder.length + 1).replaceAll('\\', '/'), readFileSync(file))

  add(join(serverFolder, 'package.json'))
  for (const folder of pages) for (const file of packageFilesIn(join(serverFolder, folder))) add(file)

  for (const name of readdirSync(join(serverFolder, commandFolder))) {
    const file = join(serverFolder, commandFolder, name)
    // page.cjs is for browsers.
    if (name === 'page.cjs' || name === 'LICENSES.txt') add(file)
    else if (name.endsWith('.cjs')) {
      const code = `(function (exports, require, module, __filename, __dirname) {${readFileSync(file, 'utf8')}\n})`
      found.set(`${commandFolder}/${name}`, code)
      found.set(`${commandFolder}/${name}.cache`, new Script(code).createCachedData())
    }
  }

  for (const name of Object.keys(threads)) found.set(`threads/${name}.cjs`, starter(`${name}.cjs`))
  found.set(queryProcessName, queryProcess)
  return found
}

function build(scratch: string): void {
  const write = (name: string, contents: string | Uint8Array): string => {
    writeFileSync(join(scratch, name), contents)
    return join(scratch, name)
  }
  const config = {
    main: write('main.cjs', main),
    output,
    disableExperimentalSEAWarning: true,
    // The loader that `runEmbedded` chooses for `import()` is experimental, which a user can do nothing about.
    execArgv: ['--disable-warning=ExperimentalWarning'],
    assets: Object.fromEntries([...assets()].map(([name, contents], i) => [name, write(String(i), contents)])),
  }

  mkdirSync(dirname(output), { recursive: true })
  // A running executable cannot be overwritten, only replaced.
  rmSync(output, { force: true })
  execFileSync(process.execPath, ['--build-sea', write('config.json', JSON.stringify(config))])
  // macOS runs only signed programs, and the assets have invalidated Node's signature.
  if (process.platform === 'darwin') execFileSync('codesign', ['--sign', '-', '--force', output])
}

if (!pages.every((folder) => existsSync(join(serverFolder, folder))))
  throw new Error('the pages are not built yet: run npm run build:pages')

await refreshCommand()
const scratch = mkdtempSync(join(tmpdir(), 'synod-executable-'))
try {
  build(scratch)
} finally {
  rmSync(scratch, { recursive: true })
}
console.log(`Built ${output}`)
