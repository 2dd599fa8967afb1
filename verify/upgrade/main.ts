import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readOptions, runProgram, positiveInteger, WrongOption } from '../../bench/src/options.ts'
import { currentBuild, recentReleases, releasedBuild, whyUnavailable, type Release } from '../released/builds.ts'
import type { Cluster, Place } from './member.ts'
import { PageDatabases } from './page-databases.ts'
import { programsOf, programsOfTarballs, tarballs, type Programs } from './programs.ts'
import { ReplayDatabases } from './replay-databases.ts'
import { Replicas } from './replicas.ts'
import { RollingUpgrade } from './rolling-upgrade.ts'
import { Servers } from './servers.ts'
import { Services } from './services.ts'

const usage = `Upgrades clusters from each recent release to this source and back, one member at a time, under load.
In each cluster, a member of each release falls behind and installs a snapshot from the other release.
A server of each release also loses the end of its journal, and is repaired by the other release, also while idle.
A cluster of replicate() then finalizes the upgrade, after which a release with a lower level must refuse its data.
The service clusters add commands on the leader, keys, timers, effects, a client of the old release, and a new member.
Those that are named automatic have no holdUpgrade, and do not go back.
The libsql clusters have an archive. Those of 0.3.0 finally switch from the replay of statements to pages while a member
is killed. The later ones have pages throughout, with large transactions and streams at the URL that cross the releases.

  npm run upgrade

  --only TEXT     only the clusters whose name contains the text, such as pbft, service or 3dc94087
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

const databases = [
  { engine: 'raft', victim: 'leader' },
  { engine: 'multi-paxos', victim: 'follower' },
] as const

interface Scenario {
  readonly name: string
  /** Whether the members also go back to the old release. */
  readonly isReversible: boolean
  readonly create: (place: Place) => Cluster
}

const basicScenarios: readonly Scenario[] = Object.entries({ server: Servers, replicate: Replicas }).flatMap(
  ([product, Product]) =>
    engines.map((setup) => ({
      name: `${product}-${setup.engine}`,
      isReversible: true,
      create: (place: Place) => new Product({ ...setup, ...place }),
    })),
)

const serviceScenarios: readonly Scenario[] = services.map((setup) => ({
  name: `service-${setup.storage}-on-${setup.execution}-${setup.holdUpgrade ? 'held' : 'automatic'}`,
  isReversible: setup.holdUpgrade,
  create: (place) => new Services({ ...setup, ...place }),
}))

function databaseScenariosOf({ lacks }: Release): readonly Scenario[] {
  if (lacks.includes('libsql')) return []

  const Databases = lacks.includes('pages') ? ReplayDatabases : PageDatabases
  return databases.map((setup) => ({
    name: `libsql-${setup.engine}`,
    isReversible: true,
    create: (place) => new Databases({ ...setup, ...place }),
  }))
}

const clusters = recentReleases.flatMap((release) => {
  const scenarios = [
    ...basicScenarios,
    ...(release.lacks.includes('leader execution') ? [] : serviceScenarios),
    ...databaseScenariosOf(release),
  ]
  return scenarios.map((scenario) => ({ name: `${scenario.name}-${release.commit}`, release, scenario }))
})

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
  const why = chosen.map(({ release }) => whyUnavailable(release)).find((reason) => reason !== undefined)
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
  for (const { name, release, scenario } of chosen) {
    const old = oldPrograms.get(release.commit) ?? programsOf(await releasedBuild(release), root)
    oldPrograms.set(release.commit, old)

    const folder = join(root, name)
    mkdirSync(folder)

    const began = performance.now()
    const report = (step: string): void =>
      console.log(`${name}, ${((performance.now() - began) / 1000).toFixed(1)} s: ${step}`)
    try {
      const oldFinalizes = !release.lacks.includes('finalization')
      const isOldRepairable = !release.lacks.includes('repair by the leader')
      const addsLevel = release.hasNewestLevel !== true
      const cluster = scenario.create({ folder, port })
      const builds = { old, current, oldFinalizes, isOldRepairable, repairsWhenIdle: isOldRepairable, addsLevel }
      await new RollingUpgrade(cluster, builds, report).run(scenario)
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
