import { join } from 'node:path'
import { Checklist } from '../checklist.ts'
import { freePorts } from '../free-ports.ts'
import { Project } from '../installation/project.ts'
import { currentBuild, newestRelease, programIn, releasedBuild, releases, whyUnavailable } from './builds.ts'
import type { Build, Release } from './builds.ts'
import { Compilation } from './compilation.ts'
import { assertInputsAccepted, refusedInputs } from './inputs.ts'
import { assertExamplesCompile, assertKept, commandNames, exportedNames } from './names.ts'
import { assertServerDataOpens } from './server-data.ts'

// Goal: the programs of the newest release keep working, and the data of every release opens. Method: build each
// release from git history, list its names or let it write data, and compare with this source. An argument selects the
// checks whose name contains it, such as `programs`, `data` or a commit.

// The compiler is a Go program. It reads the source trees faster with fewer garbage collections.
process.env['GOGC'] ??= '400'

const list = new Checklist('released', process.argv[2])
const current = await currentBuild()
let compilation: Compilation | undefined

/** The checks share one compilation, so that the source is read only once. */
function compiledWith(old: Build): Compilation {
  compilation ??= new Compilation([current.root, old.root])
  return compilation
}

async function check(release: Release, name: string, run: (old: Build) => Promise<void> | void): Promise<void> {
  await list.check(`${release.commit}: ${name}`, async () => run(await releasedBuild(release)), whyUnavailable(release))
}

await check(newestRelease, 'programs: exports, fields and methods', (old) => {
  const types = compiledWith(old)
  assertKept(exportedNames(types, old.root), exportedNames(types, current.root))
})
await check(newestRelease, 'programs: types of inputs', (old) =>
  assertInputsAccepted(refusedInputs(compiledWith(old), old.root, current.root)),
)
await check(newestRelease, 'programs: commands and flags', (old) =>
  assertKept(commandNames(old), commandNames(current)),
)
await check(newestRelease, 'programs: examples compile', (old) => assertExamplesCompile(old, current))

for (const release of releases) {
  const { lacks } = release

  for (const engine of ['raft', 'multi-paxos', 'pbft'].filter((name) => !lacks.includes(name)))
    await check(release, `${engine} data`, async (old) => assertServerDataOpens(release, old, current, engine))
  if (lacks.includes('replicate')) continue
  await check(release, 'replicate() data', async (old) => {
    using project = new Project()
    const program = join(import.meta.dirname, 'replica-data.ts')
    const port = String(await freePorts(1))
    project.run(process.execPath, await programIn(old, program, project.folder), 'write', port, ...lacks)
    project.run(process.execPath, await programIn(current, program, project.folder), 'read', port, ...lacks)
  })

  if (lacks.includes('libsql')) continue
  await check(release, 'synod/libsql data', async (old) => {
    using project = new Project()
    const program = join(import.meta.dirname, 'libsql-data.ts')
    project.run(process.execPath, await programIn(old, program, project.folder), 'write')
    project.run(process.execPath, await programIn(current, program, project.folder), 'read')
  })
}

compilation?.[Symbol.dispose]()
process.exitCode = list.finish()
