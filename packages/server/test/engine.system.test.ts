import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runHere } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'

// These tests run the server with Multi-Paxos and PBFT. `RealCluster` has real members in this process, numbered from 1
// and named m1, m2 and so on.
//
// - `cluster.ask(n, method, request)` calls the API of member n. A response with a `header` is a success.
// - `cluster.until(condition)` waits for the condition, and fails the test if it never holds.
// - `cluster.plan()` reserves a name and ports for another member.
// - `runHere` runs a `synod` command.
//
// Under PBFT, the leader is called the primary, and each change of the primary begins a new _view_.

const key = Buffer.from('k').toString('base64')
const base64 = (text: string): string => Buffer.from(text).toString('base64')

// Goal: a cluster runs with either engine and reports which, and a member refuses a directory that the other engine has
// written. Method: three members on real disks and sockets; writes and reads at each; `synod status`; a member that is
// restarted with each engine.
test('Multi-Paxos behind the server, and a directory that remembers its engine', async () => {
  const cluster = await new RealCluster({ engine: 'multi-paxos' }).start(3)
  try {
    // Each member reads what the previous one wrote.
    for (const number of [1, 2, 3]) {
      await cluster.ask(number, 'KV/Put', { key, value: base64(`by ${number}`) })
      const { kvs } = await cluster.ask((number % 3) + 1, 'KV/Range', { key })
      expect(kvs).toMatchObject([{ value: base64(`by ${number}`) }])
    }

    const endpoints = [1, 2, 3].map((number) => cluster.member(number).url).join(',')
    const status = await runHere(['status', '--endpoints', endpoints])
    expect(status.stdout).toMatch(/^Synod .* with multi-paxos, /m)
    const { stdout } = await runHere(['status', '--json', '--endpoints', endpoints])
    expect(JSON.parse(stdout)).toMatchObject({ endpoints: [1, 2, 3].map(() => ({ engine: 'multi-paxos' })) })

    const leader = await cluster.leader()
    await cluster.member(leader).stop()
    await cluster.ask((leader % 3) + 1, 'KV/Put', { key, value: base64('without the leader') })

    const { flags } = cluster.member(leader)
    await expect(cluster.member(leader).start({ ...flags, engine: 'raft' })).rejects.toThrow(
      /was written by the engine multi-paxos, but the member is set to raft/,
    )
    await cluster.member(leader).start({ ...flags, engine: 'multi-paxos' })
    const { kvs } = await cluster.ask(leader, 'KV/Range', { key })
    expect(kvs).toMatchObject([{ value: base64('without the leader') }])
  } finally {
    await cluster.stop()
  }
})

// Goal: the printed command for an added member names the cluster's engine, and a start with the wrong engine leaves
// nothing behind. Method: `synod member add` on a Multi-Paxos cluster, then a start with each engine.
test("an added member starts only with its cluster's engine", async () => {
  const cluster = await new RealCluster({ engine: 'multi-paxos' }).start(1)
  try {
    const added = await cluster.plan()
    const { name, peerUrl, directory } = added
    const result = await runHere(['member', 'add', name, '--peer-urls', peerUrl, '--endpoints', cluster.member(1).url])
    expect(result.stderr + result.stdout).toMatch(/synod start .*--engine=multi-paxos/)

    const initialCluster = `${name}=${peerUrl},m1=${cluster.member(1).peerUrl}`
    const flags = { initialCluster, initialClusterState: 'existing' } as const
    await expect(added.start({ ...flags, engine: 'raft' })).rejects.toThrow(
      /uses the engine multi-paxos, but this member is set to raft: start it with --engine=multi-paxos/,
    )
    expect(existsSync(join(directory, 'identity'))).toBe(false)

    await added.start({ ...flags, engine: 'multi-paxos' })
    // A learner accepts no writes. It becomes a voter automatically.
    await cluster.until(async () => 'header' in (await cluster.ask(2, 'KV/Put', { key, value: base64('by it') })))
    const { kvs } = await cluster.ask(1, 'KV/Range', { key })
    expect(kvs).toMatchObject([{ value: base64('by it') }])
  } finally {
    await cluster.stop()
  }
})

// Goal: PBFT members serve one store, the primary's failure causes a view change, and no member can add another alone.
// Method: four members with their own keys.
test('PBFT behind the server: writes and reads at each member, and without the primary', async () => {
  const cluster = await new RealCluster({ engine: 'pbft' }).start(4)
  try {
    for (const number of [1, 2, 3, 4]) {
      await cluster.ask(number, 'KV/Put', { key, value: base64(`by ${number}`) })
      const { kvs } = await cluster.ask((number % 4) + 1, 'KV/Range', { key })
      expect(kvs).toMatchObject([{ value: base64(`by ${number}`) }])
    }

    const endpoints = cluster.members.map(({ url }) => url).join(',')
    const agreed = await runHere(['get', 'k', '--agree', '--endpoints', endpoints])
    expect(agreed).toEqual({ code: 0, stdout: 'k\nby 4\n', stderr: '4 of 4 endpoints agree\n' })

    // One member alone can neither add nor remove another.
    const added = await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: ['http://127.0.0.1:1'] })
    expect(added).toMatchObject({ error: { message: expect.stringMatching(/needs a public key of its own/) } })
    const removed = await runHere(['member', 'remove', 'm4', '--endpoints', cluster.member(1).url])
    expect(removed.stderr).toMatch(/names 1 of the members, and 3 of 4 must consent to this change/)

    // Leadership passes in the order of the members' IDs, so it cannot skip a member.
    const primary = await cluster.leader()
    const inTurn = cluster.members.toSorted((a, b) => (a.id < b.id ? -1 : 1))
    const primaryPosition = inTurn.indexOf(cluster.member(primary))
    const next = inTurn[(primaryPosition + 1) % 4]
    const later = inTurn[(primaryPosition + 2) % 4]
    const moved = await runHere(['move-leader', later?.name ?? '', '--endpoints', endpoints])
    expect(moved.stderr).toMatch(new RegExp(`the next one is 0*${next?.id.toString(16)} \\(${next?.name}\\)`))

    await cluster.member(primary).stop()
    const other = (primary % 4) + 1
    await cluster.ask(other, 'KV/Put', { key, value: base64('without the primary') })
    expect(await cluster.leader()).not.toBe(primary)

    await cluster.member(primary).start()
    const { kvs } = await cluster.ask(primary, 'KV/Range', { key })
    expect(kvs).toMatchObject([{ value: base64('without the primary') }])
  } finally {
    await cluster.stop()
  }
})

// Goal: an idle PBFT cluster recovers from a graceful stop. Method: the primary requests the next view as it stops.
// After its restart, it is in that view while the others are still in the old one. No client writes.
test('a former primary finds a leader again though no client writes', async () => {
  const cluster = await new RealCluster({ engine: 'pbft' }).start(4)
  try {
    const primary = await cluster.leader()
    // A stop does not wait until the request for the next view is durable. If that is lost, the member leads again, so
    // try a few times.
    for (let stops = 0; stops < 4 && (await cluster.leader()) === primary; stops++) {
      await cluster.member(primary).stop(5000)
      await cluster.member(primary).start()
      await cluster.until(async () => (await fetch(`${cluster.member(primary).url}/readyz`)).ok)
    }

    expect(await cluster.leader()).not.toBe(primary)
  } finally {
    await cluster.stop()
  }
})

// Goal: the others repair a member with a damaged journal, which then makes a quorum with two of them. Method: real disks,
// sockets and keys; bytes are changed among the first records.
test('a PBFT member with a damaged journal is repaired, and votes again', async () => {
  const cluster = await new RealCluster({ engine: 'pbft', snapshotCount: 128 }).start(4)
  try {
    const puts = 150
    for (let i = 1; i <= puts; i++) await cluster.ask(1, 'KV/Put', { key, value: base64(`number ${i}.`) })

    // Overwrite part of one record in member 4's journal. The record is newer than the snapshot, which is taken after
    // 128 entries, so the member needs it.
    const damaged = cluster.member(4)
    await damaged.stop()
    const [first = ''] = readdirSync(damaged.directory)
      .filter((name) => name.startsWith('journal-'))
      .toSorted()
    const journal = join(damaged.directory, first)
    const bytes = readFileSync(journal)
    const offset = bytes.indexOf('number 140.')
    writeFileSync(journal, bytes.fill(0xff, offset, offset + 8))

    await damaged.start()
    const repairStatus = async (): Promise<string> => (await fetch(`${damaged.url}/readyz/data_corruption`)).text()
    expect(await repairStatus()).toContain('being repaired')
    await cluster.until(async () => (await repairStatus()) === 'ok\n')

    // With member 2 down, every quorum needs the repaired member.
    await cluster.member(2).stop()
    await cluster.until(async () => 'header' in (await cluster.ask(4, 'KV/Put', { key: base64('other') })))
    expect(await cluster.ask(4, 'KV/Range', { key })).toMatchObject({ kvs: [{ version: String(puts) }] })

    // The repair has not rewritten the damaged record, so an audit of the journal still reports it.
    await damaged.stop()
    const audited = await runHere(['audit', damaged.directory, '--signers-file', damaged.flags.signersFile ?? ''])
    expect(audited).toMatchObject({ code: 0, stderr: expect.stringMatching(/ has records that cannot be read/) })
  } finally {
    await cluster.stop()
  }
})

// Goal: a repair reaches peers whose addresses, and even names, the damaged disk does not know. Method: the damage is in the
// first records, and the three others move while the member is down.
test('a damaged PBFT member finds its peers at the addresses in --initial-cluster', async () => {
  const cluster = await new RealCluster({ engine: 'pbft', snapshotCount: 128 }).start(4)
  try {
    await cluster.ask(1, 'KV/Put', { key, value: key })
    for (const member of cluster.members) await member.stop()

    // Damage the first record that has a member's name.
    const damaged = cluster.member(4)
    const journal = join(damaged.directory, 'journal-0000000001')
    const bytes = readFileSync(journal)
    const offset = bytes.indexOf('"name":')
    writeFileSync(journal, bytes.fill(0xff, offset, offset + 8))

    // Every member gets new ports.
    for (const member of cluster.members) await member.plan()
    const initialCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
    await Promise.all(
      cluster.members.map(async (member) =>
        member.start({
          ...member.flags,
          listenPeerUrls: member.peerUrl,
          initialCluster,
          initialClusterState: 'existing',
        }),
      ),
    )

    const repairStatus = async (): Promise<string> => (await fetch(`${damaged.url}/readyz/data_corruption`)).text()
    expect(await repairStatus()).toContain('being repaired')
    await cluster.until(async () => (await repairStatus()) === 'ok\n')
    expect(await cluster.ask(4, 'KV/Range', { key })).toMatchObject({ kvs: [{ value: key }] })
  } finally {
    await cluster.stop()
  }
})

// Goal: an operator replaces a PBFT member with the same commands as for any other engine. Method: members on real
// disks and sockets.
test('a member joins with the consent of the others and survives a restart, and another one leaves', async () => {
  const cluster = await new RealCluster({ engine: 'pbft', electionTimeout: 2000, heartbeatInterval: 100 }).start(4)
  try {
    const endpoints = ['--command-timeout', '60s', '--endpoints', cluster.members.map(({ url }) => url).join(',')]
    const added = await cluster.plan()
    const { name, peerUrl } = added
    // Create a signing key for the new member, and get the flags that name its key files.
    const keyFlagsOf = cluster.signingKeys()
    const keys = keyFlagsOf(added)
    const add = ['member', 'add', name, '--peer-urls', peerUrl, '--signers-file', keys.signersFile ?? '']
    const result = await runHere([...add, ...endpoints])
    expect(result.stderr + result.stdout).toMatch(/--engine=pbft .*--signing-key-file=/)

    const initialCluster = cluster.members.map((member) => `${member.name}=${member.peerUrl}`).join(',')
    await added.start({ initialCluster, initialClusterState: 'existing', ...keys })
    const canWrite = async (): Promise<boolean> => 'header' in (await cluster.ask(5, 'KV/Put', { key, value: key }))
    await cluster.until(canWrite)

    await added.stop()
    await added.start()
    await cluster.until(canWrite)

    const removed = await runHere(['member', 'remove', 'm2', ...endpoints])
    expect(removed, removed.stderr).toMatchObject({ code: 0, stdout: expect.stringMatching(/is removed/) })
    await cluster.until(async () => cluster.member(2).halted?.code === 'removed')
    await cluster.until(canWrite)
  } finally {
    await cluster.stop()
  }
})
