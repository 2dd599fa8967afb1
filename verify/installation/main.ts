import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { entryPointsOf } from '../../scripts/api/surface.ts'
import { artifacts, root } from '../../scripts/release/artifacts.ts'
import { missingSources } from '../../scripts/release/source-maps.ts'
import { Checklist } from '../checklist.ts'
import { assertRefusesProtocol, command, tryCommands, tryExercise, trySimulation } from './commands.ts'
import { firstSteps, type Usage } from './first-steps.ts'
import { tryJest } from './jest.ts'
import { assertManualImports } from './manual-imports.ts'
import { assertOnlyNode20Api } from './node-api.ts'
import { assertTypesResolve } from './package-types.ts'
import { Project } from './project.ts'
import { tryCrashes, tryLocks } from './runtimes.ts'
import { tryS3, tryServe } from './serve.ts'
import { tryEsbuild, tryNext, tryUnbundled } from './threads.ts'

// Goal: each documented installation works on each supported runtime, and leaves the user's Node.js alone. Method:
// install the release artifacts into an empty project, follow the README, and import what the manual imports. The
// installation from git gets what is committed. An argument selects the checks whose name contains it.

const oldest = '20.18.0'
/** npm leaves out the bundler's native part on older versions, so the pages cannot be built there. */
const oldestToBuild = '20.19.0'
const newer = ['22', '24', '26']
/** One member shows that an installation is complete. Each version of Node.js also runs three, once. */
const installed: Usage = {
  members: 1,
  runtimes: [['node']],
  synod: ['node_modules/.bin/synod'],
  client: '@synod/client',
}
const withNpx: Usage = { ...installed, synod: ['npx', '--no', 'synod'] }
const list = new Checklist('install:check', process.argv[2])

// Runtimes and package managers are installed outside the user's project.
using tools = new Project()

/** Installs one of those, such as `pnpm@10`, and returns its program. */
function tool(spec: string): string {
  const [name = ''] = spec.split('@')
  tools.run('npm', 'install', spec)
  return join(tools.folder, 'node_modules/.bin', name)
}

/** Returns the directory with a version of Node.js, to put on the PATH. Any other than this process's is installed. */
function nodeOf(version: string): string {
  if (process.version.startsWith(`v${version}.`)) return dirname(process.execPath)
  const prefix = join(tools.folder, `node-${version}`)
  const directory = join(prefix, 'package/bin')
  if (!existsSync(directory)) {
    mkdirSync(prefix)
    // npm would also unpack thousands of header files.
    const spec = `node-linux-${process.arch}@${version}`
    const archive = tools.run('npm', 'pack', '--silent', '--pack-destination', prefix, spec).trim()
    tools.run('tar', '-xzf', join(prefix, archive), '-C', prefix, 'package/bin/node')
  }

  assert.ok(tools.run(join(directory, 'node'), '--version').startsWith(`v${version}`))
  return directory
}

/** Installs Bun and Deno, and returns the commands that run a program on them. */
function bunAndDeno(): string[][] {
  return [
    [tool('bun@1'), '--no-install'],
    [tool('deno@2'), 'run', '--allow-all'],
  ]
}

function built(artifact: string): string {
  assert.ok(existsSync(artifact), `${artifact} is missing: run npm run release`)
  return artifact
}

const tarballs = (): string[] => artifacts.packages.map(built)

/** Runs a check in an empty project. */
async function check(name: string, run: (project: Project) => Promise<void> | void): Promise<void> {
  await list.check(name, async () => {
    using project = new Project()
    await run(project)
  })
}

function npmInstall(project: Project, ...args: readonly string[]): void {
  const before = project.run('node', '--version')
  project.run('npm', 'install', ...args)
  assert.equal(project.run('npm', 'run', '--silent', 'runtime'), before, "the user's scripts keep their Node.js")
  assert.ok(!existsSync(join(project.folder, 'node_modules/node')), 'no Node.js is installed for the user')
}

using shared = new Project()

/** A project in which npm has installed the tarballs. Checks share it, because an installation is expensive. */
function installedWithNpm(): Project {
  shared.path = [nodeOf(oldest)]
  if (!existsSync(join(shared.folder, 'node_modules'))) npmInstall(shared, '--engine-strict', ...tarballs())
  return shared
}

await check('the packages use only the API of Node.js 20', () => assertOnlyNode20Api(tools))

await check('the tarballs pass publint and attw', async (project) => {
  project.path = [join(root, 'node_modules/.bin')]
  // attw does not expand the wildcard in the library's exports.
  const entryPoints = new Set(
    entryPointsOf(join(root, 'packages/synod')).map(({ specifier }) => specifier.replace('synod', '.')),
  )
  for (const tarball of tarballs()) {
    project.run('publint', tarball, '--strict')
    if (/^synod-\d/.test(basename(tarball))) await assertTypesResolve(tarball, { entrypoints: [...entryPoints] })
    else await assertTypesResolve(tarball)
  }
})

await check("the tarballs' source maps point only to files of their own package", (project) => {
  for (const tarball of tarballs()) {
    const folder = join(project.folder, basename(tarball))
    mkdirSync(folder)
    project.run('tar', '-xzf', tarball, '-C', folder)

    assert.deepEqual(missingSources(join(folder, 'package')), [], tarball)
  }
})

await check(`the tarballs on Node.js ${oldest}, with all commands`, async () => {
  const project = installedWithNpm()
  await firstSteps(project, withNpx)
  assertManualImports(project)
  await tryCommands(project)
  tryExercise(project)
  assertRefusesProtocol(project, /Use Node\.js 22\.18 or newer/)
})

await check('the single executable with an empty PATH, with all commands', async (project) => {
  cpSync(built(artifacts.executable), join(project.folder, command))
  project.hasSystemPath = false
  await tryCommands(project)
  assertRefusesProtocol(project, /the single executable cannot load paxos\.ts/)
  assert.equal(project.attempt([command, '--exit-with', '7']).status, 7)
})

await check('the single executable with an empty PATH, as a SQLite server', async (project) => {
  cpSync(built(artifacts.executable), join(project.folder, command))
  project.hasSystemPath = false
  await tryServe(project, { isOldestNode: false })
  await tryS3(project)
})

await check(`the tarballs on Node.js ${oldest}, as a SQLite server`, async (project) => {
  project.path = [nodeOf(oldest)]
  npmInstall(project, ...tarballs())
  await tryServe(project, { isOldestNode: true })
})

await check('the tarballs with pnpm', async (project) => {
  project.path = [nodeOf(oldest)]
  const pnpm = tool('pnpm@10')
  project.run(pnpm, 'add', ...tarballs())
  await firstSteps(project, { ...withNpx, synod: [pnpm, 'exec', 'synod'] })
  assertManualImports(project)
})

await check('the tarballs with Yarn', async (project) => {
  project.path = [nodeOf(oldest)]
  // Yarn 1 caches a tarball by its name and version, and has a registry of its own.
  const registry = project.run('npm', 'config', 'get', 'registry').trim()
  project.run(tool('yarn@1'), 'add', '--cache-folder', '.cache', '--registry', registry, ...tarballs())
  await firstSteps(project, installed)
})

await check('the tarballs, installed globally', (project) => {
  project.path = [nodeOf(oldest)]
  project.run('npm', 'install', '--global', '--prefix', 'global', ...tarballs())
  trySimulation(project, 'global/bin/synod')
})

await check(`from git on Node.js ${oldestToBuild}`, async (project) => {
  project.path = [nodeOf(oldestToBuild)]
  npmInstall(project, '--allow-git=root', `git+file://${root}`)
  await firstSteps(project, { ...withNpx, client: 'synod/client' })
  assertManualImports(project)

  const commit = project.run('git', '-C', root, 'rev-parse', '--short=12', 'HEAD').trim()
  assert.equal(project.run(...withNpx.synod, 'version').split('\n')[1], `commit ${commit}`)
})

await check(`the tarballs on Bun, Deno and Node.js ${newer.join(', ')}`, async () => {
  const project = installedWithNpm()
  const others = bunAndDeno()
  for (const version of newer) {
    project.path = [nodeOf(version)]
    const runtimes = [['node'], ...(version === newer.at(-1) ? others : [])]
    await firstSteps(project, { ...installed, members: 3, runtimes })
  }
})

await check('locks and crashes on Node.js 26, Bun and Deno', async () => {
  const project = installedWithNpm()
  project.path = [nodeOf('26')]
  const runtimes = [['node'], ...bunAndDeno()]
  await tryLocks(project, runtimes)
  for (const runtime of runtimes) await tryCrashes(project, runtime)
})

await check('the tarballs under Jest', async () => {
  const project = installedWithNpm()
  project.path = [nodeOf('26')]
  await tryJest(project, tool('jest@30'))
})

await check(`threads on Node.js ${oldest}`, () => tryUnbundled(installedWithNpm()))

await check('threads under esbuild, and in a single executable', () => {
  const project = installedWithNpm()
  project.path = [nodeOf('26')]
  tryEsbuild(project, tool('esbuild@0'))
})

await check('threads under Next.js', async (project) => {
  project.path = [nodeOf('26')]
  npmInstall(project, 'next@16', 'react@19', 'react-dom@19', ...tarballs())
  await tryNext(project)
})

process.exitCode = list.finish()
