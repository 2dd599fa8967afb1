import { join } from 'node:path'
import { Checklist } from '../checklist.ts'
import { freePorts } from '../free-ports.ts'
import { Project } from '../installation/project.ts'
import { currentBuild, newestRelease, programIn, releasedBuild, releases, whyUnavailable } from './builds.ts'
import type { Build, Release } from './builds.ts'
import { assertExamplesCompile } from './examples.ts'
import { assertServerDataOpens } from './server-data.ts'

// Goal: the examples of the newest release compile, and the data of every release opens. Method: build each release
// from git history, and give its examples and the data that it writes to this source. An argument selects the checks
// whose name contains it, such as `programs`, `data` or a commit.

const list = new Checklist('released', process.argv[2])
const current = await currentBuild()

async function check(release: Release, name: string, run: (old: Build) => Promise<void> | void): Promise<void> {
  await list.check(`${release.commit}: ${name}`, async () => run(await releasedBuild(release)), whyUnavailable(release))
}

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

process.exitCode = list.finish()
