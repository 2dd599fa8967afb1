import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expectWritesAtEachMember, key, memberAfter, startCluster } from '../fixtures/engines/engine-cluster.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'

// The server runs with `--engine multi-paxos`, and never mixes it with another engine. The members are real, and
// numbered from 1. `cluster.ask(n, method, request)` calls etcd's API on member n, and a response with a `header` is a
// success.

test('a Multi-Paxos cluster serves clients, reports its engine, and keeps it across restarts', async () => {
  const cluster = await startCluster(3, { engine: 'multi-paxos' })
  await expectWritesAtEachMember(cluster)

  // `synod status` names the engine, as text and as JSON.
  const endpoints = [1, 2, 3].map((number) => cluster.member(number).url).join(',')
  const status = await runCommandInProcess(['status', '--endpoints', endpoints])
  expect(status.stdout).toMatch(/^Synod .* with multi-paxos, /m)
  const { stdout } = await runCommandInProcess(['status', '--json', '--endpoints', endpoints])
  expect(JSON.parse(stdout)).toMatchObject({ endpoints: [1, 2, 3].map(() => ({ engine: 'multi-paxos' })) })

  // The other two members accept a write without the leader.
  const leader = await cluster.leader()
  await cluster.member(leader).stop()
  await cluster.ask(memberAfter(cluster, leader), 'KV/Put', { key, value: btoa('without the leader') })

  // The former leader restarts only with the engine that wrote its directory, and then catches up.
  const { flags } = cluster.member(leader)
  await expect(cluster.member(leader).start({ ...flags, engine: 'raft' })).rejects.toThrow(
    /was written by the engine multi-paxos, but the member is set to raft/,
  )
  await cluster.member(leader).start({ ...flags, engine: 'multi-paxos' })
  const { kvs } = await cluster.ask(leader, 'KV/Range', { key })
  expect(kvs).toMatchObject([{ value: btoa('without the leader') }])
})

test("an added member starts only with its cluster's engine", async () => {
  const cluster = await startCluster(1, { engine: 'multi-paxos' })

  // `plan` reserves a name and ports. `member add` prints the command that starts the member, with the engine.
  const added = await cluster.plan()
  const { name, peerUrl, directory } = added
  const result = await runCommandInProcess([
    'member',
    'add',
    name,
    '--peer-urls',
    peerUrl,
    '--endpoints',
    cluster.member(1).url,
  ])
  expect(result.stderr + result.stdout).toMatch(/synod start .*--engine=multi-paxos/)

  const initialCluster = `${name}=${peerUrl},m1=${cluster.member(1).peerUrl}`
  const flags = { initialCluster, initialClusterState: 'existing' } as const
  await expect(added.start({ ...flags, engine: 'raft' })).rejects.toThrow(
    /uses the engine multi-paxos, but this member is set to raft: start it with --engine=multi-paxos/,
  )
  // The failed start has not formatted the directory, which would have written this file.
  expect(existsSync(join(directory, 'identity'))).toBe(false)

  await added.start({ ...flags, engine: 'multi-paxos' })
  // A learner accepts no writes. It becomes a voter automatically.
  await cluster.until(async () => 'header' in (await cluster.ask(2, 'KV/Put', { key, value: btoa('by it') })))
  const { kvs } = await cluster.ask(1, 'KV/Range', { key })
  expect(kvs).toMatchObject([{ value: btoa('by it') }])
})
