import { join } from 'node:path'
import { Checklist } from '../checklist.ts'
import { freePorts } from '../free-ports.ts'
import { Project } from '../installation/project.ts'
import { currentBuild, programIn, releasedBuild, releases, whyUnavailable, type Build } from './builds.ts'
import { Compilation } from './compilation.ts'
import { assertInputsAccepted } from './excused-inputs.ts'
import { refusedInputs } from './inputs.ts'
import { assertExamplesCompile, assertKept, commandNames, exportedNames } from './names.ts'
import { assertServerDataOpens } from './server-data.ts'

// Goal: the programs and data of every release keep working. Method: build each release from git history, list its
// names, let it write data, and compare with this source. An argument selects the checks whose name contains it,
// such as `programs`, `data` or a commit.

// The compiler is a Go program. With fewer garbage collections, it reads five source trees in two thirds of the time.
process.env['GOGC'] ??= '400'

const list = new Checklist('released', process.argv[2])
const current = await currentBuild()
let compilation: Compilation | undefined
let commands: string[] | undefined

/** All releases share one compilation, so that the current source is read only once. */
async function compiled(): Promise<Compilation> {
  if (compilation !== undefined) return compilation

  const available = releases.filter((release) => whyUnavailable(release) === undefined)
  const builds = await Promise.all(available.map(releasedBuild))
  compilation = new Compilation([current, ...builds].map(({ root }) => root))
  return compilation
}

for (const release of releases) {
  const { commit, lacks } = release
  const check = async (name: string, run: (old: Build) => Promise<void> | void): Promise<void> =>
    list.check(`${commit}: ${name}`, async () => run(await releasedBuild(release)), whyUnavailable(release))

  await check('programs: exports, fields and methods', async (old) => {
    const types = await compiled()
    assertKept(exportedNames(types, old.root), exportedNames(types, current.root))
  })
  await check('programs: types of inputs', async (old) =>
    assertInputsAccepted(release, refusedInputs(await compiled(), old.root, current.root)),
  )
  await check('programs: commands and flags', (old) =>
    assertKept(commandNames(old), (commands ??= commandNames(current))),
  )
  await check('programs: examples compile', (old) => assertExamplesCompile(old, current))

  for (const engine of ['raft', 'multi-paxos', 'pbft'].filter((name) => !lacks.includes(name)))
    await check(`${engine} data and metrics`, async (old) => assertServerDataOpens(release, old, current, engine))
  if (lacks.includes('replicate')) continue
  await check('replicate() data', async (old) => {
    using project = new Project()
    const program = join(import.meta.dirname, 'replica-data.ts')
    const port = String(await freePorts(1))
    project.run(process.execPath, await programIn(old, program, project.folder), 'write', port, ...lacks)
    project.run(process.execPath, await programIn(current, program, project.folder), 'read', port, ...lacks)
  })

  if (lacks.includes('libsql')) continue
  await check('synod/libsql data', async (old) => {
    using project = new Project()
    const program = join(import.meta.dirname, 'libsql-data.ts')
    project.run(process.execPath, await programIn(old, program, project.folder), 'write')
    project.run(process.execPath, await programIn(current, program, project.folder), 'read')
  })
}

compilation?.[Symbol.dispose]()
process.exitCode = list.finish()
