import { generateKeyPairSync } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { clientUrlOf, installed, intercept, memberConfigs, runSeed } from '@synod/server/internal/simulation'
import type { Setup, SimulatedWorld } from '@synod/server/internal/simulation'
import { collections, replicate, table, type ReadonlyTables, type Replicated, type ReplicateSigning } from 'synod'
import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { present } from 'synod/internal/core'
import { loadReplicate } from 'synod/internal/replicate'
import type { Execution } from '../replicate/services.ts'
import { clusterOf, serverMember, type Conditions, type Contender, type Member } from './cluster.ts'

// Members run in the world of `simulateCluster`, but with the default settings instead of those for tests.

const settleMs = 3000

async function simulate(
  { roundTrip, megabits, syncTime }: Conditions,
  seed: number,
  configs: Setup['configs'],
  scenario: Setup['scenario'],
): Promise<void> {
  const speeds = { latency: roundTrip / 2, bandwidth: megabits, syncTime }
  await loadReplicate()
  const restore = intercept()
  const { failure } = await runSeed({ configs, speeds, faults: [], timeLimit: 600_000, scenario }, seed).finally(
    restore,
  )
  if (failure !== undefined) throw failure.error
}

function carriedAmong({ site }: SimulatedWorld, hosts: readonly string[]): () => number {
  const links = hosts.flatMap((from) => hosts.map((to) => site.network.link(from, to)))
  return () => links.reduce((sum, { carried }) => sum + carried, 0)
}

function tuningOf({ snapshotEntries }: Conditions): { snapshotEntries?: number } {
  return snapshotEntries === undefined ? {} : { snapshotEntries }
}

export function simulatedServer(engine: EngineName): Contender {
  return async (conditions, round, use) =>
    simulate(conditions, round, memberConfigs(3, engine, tuningOf(conditions)), async (world) => {
      await sleep(settleMs)
      const names = world.members
      const members = names.map((name) =>
        serverMember(clientUrlOf(name), {
          kill: async () => world.inject('crash', name),
          hasReceivedSnapshot: () => world.site.timeline.timesOf(name, installed).length > 0,
        }),
      )
      await use(clusterOf(members, names.indexOf(await world.leader()), carriedAmong(world, names)))
    })
}

const schema = { values: table<string, string>() }
type Put = readonly [key: string, value: string]
type Replica = Replicated<ReadonlyTables<typeof schema>, readonly ['put', Put], void>

function machineWith(execution: Execution) {
  return collections(schema, {
    execution,
    commands: { put: ({ values }, [key, value]: Put) => values.set(key, value) },
  })
}

function signingOf(nodes: readonly string[]): ReplicateSigning[] {
  const pairs = nodes.map((node) => ({
    node,
    ...generateKeyPairSync('ed25519', {
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    }),
  }))
  const publicKeys = Object.fromEntries(pairs.map(({ node, publicKey }) => [node, publicKey]))
  return pairs.map(({ privateKey }) => ({ key: privateKey, publicKeys }))
}

export function simulatedReplicate(engine: EngineName, execution: Execution = 'all'): Contender {
  const machine = machineWith(execution)
  const { isByzantine } = faultModels[engine]
  const nodes = ['a', 'b', 'c', 'd'].slice(0, isByzantine ? 4 : 3)
  // TLS is not simulated, and PBFT runs without it only between loopback addresses.
  const hostOf = (node: string): string => `127.0.1.${nodes.indexOf(node) + 1}`
  const addresses = Object.fromEntries(nodes.map((node) => [node, `${hostOf(node)}:7000`]))
  const signings = isByzantine ? signingOf(nodes) : []

  function start(world: SimulatedWorld, node: string, conditions: Conditions): Member & { leads(): boolean } {
    const host = hostOf(node)
    const signing = signings[nodes.indexOf(node)]
    const messages = new Set<string>()
    const note = (message: string): void => void messages.add(message)
    const log = { debug: note, info: note, warn: note, error: note }

    let replica: Replica | undefined
    void world.process(host, async () => {
      const options = { node, members: addresses, engine, machine, log, data: 'data', ...tuningOf(conditions) }
      replica = await replicate({ ...options, ...(signing && { signing }) })
    })

    const inProcess = async (call: (replica: Replica) => Promise<unknown>): Promise<unknown> => {
      const running = present(replica, 'the member has started')
      return new Promise((resolve) => world.machine(host).process.post(() => resolve(call(running))))
    }

    return {
      leads: () => replica?.leads === true,
      put: async (key, value) => inProcess(async (running) => running.propose(['put', [key, value]])),
      get: async () => inProcess(async (running) => running.read(({ values }) => values.get('small'))),
      hasReceivedSnapshot: () => messages.has(installed),
      kill: async () => {
        replica = undefined
        return world.inject('crash', host)
      },
    }
  }

  return async (conditions, round, use) =>
    simulate(conditions, round, [], async (world) => {
      const members = nodes.map((node) => start(world, node, conditions))
      await sleep(settleMs + 20 * conditions.roundTrip)
      const leader = members.findIndex((member) => member.leads())
      await use(clusterOf(members, leader, carriedAmong(world, nodes.map(hostOf))))
    })
}
