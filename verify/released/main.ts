import { join } from 'node:path'
import { Checklist } from '../checklist.ts'
import { freePorts } from '../free-ports.ts'
import { Project } from '../installation/project.ts'
import { currentBuild, programIn, releasedBuild, releases, whyUnavailable, type Build } from './builds.ts'
import { assertExamplesCompile, assertKept, commandNames, exportedNames } from './names.ts'
import { assertServerDataOpens } from './server-data.ts'

// Goal: the programs and data of every release keep working. Method: build each release from git history, list its
// names, let it write data, and compare with this source. An argument selects the checks whose name contains it.

const list = new Checklist('released', process.argv[2])
const current = await currentBuild()
let exported: string[] | undefined
let commands: string[] | undefined

for (const release of releases) {
  const { commit, lacks } = release
  const check = async (name: string, run: (old: Build) => Promise<void> | void): Promise<void> =>
    list.check(`${commit}: ${name}`, async () => run(await releasedBuild(release)), whyUnavailable(release))

  await check('exports, fields and methods', (old) =>
    assertKept(exportedNames(old.root), (exported ??= exportedNames(current.root))),
  )
  await check('commands and flags', (old) => assertKept(commandNames(old), (commands ??= commandNames(current))))
  await check('examples compile', (old) => assertExamplesCompile(old, current))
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
}
process.exitCode = list.finish()
