import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readOptions, runProgram, positiveInteger, WrongOption } from '../../bench/src/options.ts'
import { currentBuild, newestRelease, releasedBuild, whyUnavailable } from '../released/builds.ts'
import type { Cluster, Place } from './member.ts'
import { PageDatabases } from './page-databases.ts'
import { programsOf, programsOfTarballs, tarballs, type Programs } from './programs.ts'
import { Replicas, UnfinalizedReplicas } from './replicas.ts'
import { RollingUpgrade } from './rolling-upgrade.ts'
import { Servers } from './servers.ts'
import { Services } from './services.ts'
import { checkRefusal } from './too-old.ts'

const usage = `Upgrades clusters from the newest release to this source and back, one member at a time, under load.
In each cluster, a member of each release falls behind and installs a snapshot from the other release.
A server of each release also loses the end of its journal, and is repaired by the other release, also while idle.
A cluster of replicate() then finalizes the upgrade, after which a release with a lower level must refuse its data.
The service clusters add commands on the leader, keys, timers, effects, a client of the old release, and a new member.
Those that are named automatic have no holdUpgrade, and do not go back.
The libsql clusters have an archive, and large transactions and streams at the URL that cross the releases.
The too-old clusters run an earlier release. This source must refuse its members, and open its data once all have stopped.

  npm run upgrade

  --only TEXT     only the clusters whose name contains the text, such as pbft, service or too-old
  --artifacts     upgrade to the tarballs from npm run release, instead of this source
  --base-port N   the first of eight ports (default 32200)

Exit code 0: the members agree, and have every acknowledged write. 1: a check failed; data and logs are kept.
2: wrong usage. If this clone lacks a commit, the clusters count as skipped.
`

const engines = [
  { engine: 'raft', signs: false, kind: 'sqlite', names: ['a', 'b', 'c'] },
  { engine: 'multi-paxos', signs: false, kind: 'plain', names: ['a', 'b', 'c'] },
  { engine: 'pbft', signs: true, kind: 'collections', names: ['a', 'b', 'c', 'd'] },
] as const

const services = [
  { storage: 'sqlite', execution: 'leader', engine: 'raft', holdUpgrade: true },
  { storage: 'collections', execution: 'leader', engine: 'multi-paxos', holdUpgrade: true },
  { storage: 'collections', execution: 'leader', engine: 'raft', holdUpgrade: false },
  { storage: 'sqlite', execution: 'all', engine: 'raft', holdUpgrade: false },
  { storage: 'sqlite', execution: 'default', engine: 'raft', holdUpgrade: true },
] as const

interface Scenario {
  readonly name: string
  /** The commit of the old release. */
  readonly commit: string
  readonly run: (place: Place, builds: Builds, report: (step: string) => void) => Promise<void>
}

interface Builds {
  readonly old: Programs
  readonly current: Programs
}

/** `isReversible` says whether the members also go back to the old release. */
function rolling(name: string, create: (place: Place) => Cluster, { isReversible } = { isReversible: true }): Scenario {
  const addsLevel = newestRelease.hasNewestLevel !== true
  return {
    name,
    commit: newestRelease.commit,
    run: async (place, builds, report) =>
      new RollingUpgrade(create(place), { ...builds, addsLevel }, report).run({ isReversible }),
  }
}

function tooOld(product: string, commit: string, create: (place: Place) => Cluster): Scenario {
  return {
    name: `too-old-${product}`,
    commit,
    run: async (place, builds, report) => checkRefusal(create(place), builds, report),
  }
}

const clusters: readonly Scenario[] = [
  ...engines.map((setup) => rolling(`server-${setup.engine}`, (place) => new Servers({ ...setup, ...place }))),
  ...engines.map((setup) => rolling(`replicate-${setup.engine}`, (place) => new Replicas({ ...setup, ...place }))),
  rolling('replicate-raft-unfinalized', (place) => new UnfinalizedReplicas({ ...engines[0], ...place })),
  ...services.map((setup) => {
    const name = `service-${setup.storage}-on-${setup.execution}-${setup.holdUpgrade ? 'held' : 'automatic'}`
    return rolling(name, (place) => new Services({ ...setup, ...place }), { isReversible: setup.holdUpgrade })
  }),
  ...(['raft', 'multi-paxos'] as const).map((engine) =>
    rolling(`libsql-${engine}`, (place) => new PageDatabases({ engine, ...place })),
  ),

  // These are the newest releases that each product can recognize as too old: 0.4.0 and 0.3.0.
  tooOld('server', '25f0aad6', (place) => new Servers({ ...engines[0], ...place })),
  tooOld('replicate', '727a1be0', (place) => new Replicas({ ...engines[0], ...place })),
]

interface Options {
  readonly chosen: typeof clusters
  readonly artifacts: boolean
  readonly port: number
}

function read(args: string[]): Options {
  const {
    only,
    artifacts,
    'base-port': port,
  } = readOptions(args, {
    only: { type: 'string', default: '' },
    artifacts: { type: 'boolean', default: false },
    'base-port': { type: 'string', default: '32200' },
  })
  const chosen = clusters.filter(({ name }) => name.includes(only))
  if (chosen.length === 0)
    throw new WrongOption(`--only is ${only}: expected a part of ${clusters.map(({ name }) => name).join(', ')}`)

  const missing = artifacts ? Object.keys(tarballs).find((file) => !existsSync(file)) : undefined
  if (missing !== undefined)
    throw new WrongOption(`--artifacts: ${missing} is missing: run npm run release -- packages`)
  return { chosen, artifacts, port: positiveInteger('--base-port', port) }
}

async function run({ chosen, artifacts, port }: Options): Promise<number> {
  const why = chosen.map((scenario) => whyUnavailable(scenario)).find((reason) => reason !== undefined)
  if (why !== undefined) {
    console.log(`skipped, because ${why}\n0 passed, 0 failed, ${chosen.length} skipped`)
    return 0
  }

  const root = mkdtempSync(join(tmpdir(), 'synod-upgrade-'))
  const current = artifacts ? programsOfTarballs(root) : programsOf(await currentBuild(), root)
  // Each build is compiled once, and not at every start.
  process.env['NODE_COMPILE_CACHE'] = join(root, 'compiled')

  const oldPrograms = new Map<string, Programs>()
  let failed = 0
  for (const scenario of chosen) {
    const { name, commit } = scenario
    const old = oldPrograms.get(commit) ?? programsOf(await releasedBuild(scenario), root)
    oldPrograms.set(commit, old)

    const folder = join(root, name)
    mkdirSync(folder)

    const began = performance.now()
    const report = (step: string): void =>
      console.log(`${name}, ${((performance.now() - began) / 1000).toFixed(1)} s: ${step}`)
    try {
      await scenario.run({ folder, port }, { old, current }, report)
      rmSync(folder, { recursive: true })
    } catch (error) {
      failed++
      console.error(`FAIL ${name}, data and logs in ${folder}\n`, error)
    }
  }

  if (failed === 0) rmSync(root, { recursive: true })
  console.log(`${chosen.length - failed} passed, ${failed} failed, 0 skipped`)
  return failed === 0 ? 0 : 1
}

process.exitCode = await runProgram({ name: 'upgrade', usage, read, run }, process.argv.slice(2))
