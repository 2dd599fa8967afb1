import { expect, test } from 'vitest'
import { present } from 'synod/internal/core'
import { useSmallPbftWindow } from '../../../../verify/small-pbft-window.ts'
import { expectWritesAtEachMember, key, memberAfter, startCluster } from '../fixtures/engines/engine-cluster.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'

// The server runs with `--engine pbft`, whose leader is called the primary. Each change of the primary begins a new
// _view_. The members are real, and numbered from 1. `cluster.ask(n, method, request)` calls etcd's API on member n,
// and a response with a `header` is a success. `key` is "k" in base64.

test('a PBFT cluster serves clients, lets no member act alone, and survives the loss of its primary', async () => {
  const cluster = await startCluster(4, { engine: 'pbft' })
  await expectWritesAtEachMember(cluster)

  // `get --agree` compares the members' responses. The last write was "by 4".
  const endpoints = cluster.members.map(({ url }) => url).join(',')
  const agreed = await runCommandInProcess(['get', 'k', '--agree', '--endpoints', endpoints])
  expect(agreed).toEqual({ code: 0, stdout: 'k\nby 4\n', stderr: '4 of 4 endpoints agree\n' })

  // One member alone can neither add nor remove another.
  const added = await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: ['http://127.0.0.1:1'] })
  expect(added).toMatchObject({ error: { message: expect.stringMatching(/needs a public key of its own/) } })
  const removed = await runCommandInProcess(['member', 'remove', 'm4', '--endpoints', cluster.member(1).url])
  expect(removed.stderr).toMatch(/names 1 of the members, and 3 of 4 must consent to this change/)

  // Leadership passes in the order of the members' IDs, so an attempt to skip a member is refused.
  const primary = await cluster.leader()
  const inTurn = cluster.members.toSorted((a, b) => (a.id < b.id ? -1 : 1))
  const primaryPosition = inTurn.indexOf(cluster.member(primary))
  const next = present(inTurn[(primaryPosition + 1) % 4], 'a next member')
  const afterNext = present(inTurn[(primaryPosition + 2) % 4], 'a member after the next')
  const moved = await runCommandInProcess(['move-leader', afterNext.name, '--endpoints', endpoints])
  // The message has the next member's ID, in hexadecimal with leading zeros, and its name.
  expect(moved.stderr).toMatch(new RegExp(`the next one is 0*${next.id.toString(16)} \\(${next.name}\\)`))

  // Without the primary, a write causes a view change. The former primary catches up when it returns.
  await cluster.member(primary).stop()
  await cluster.ask(memberAfter(cluster, primary), 'KV/Put', { key, value: btoa('without the primary') })
  expect(await cluster.leader()).not.toBe(primary)

  await cluster.member(primary).start()
  const { kvs } = await cluster.ask(primary, 'KV/Range', { key })
  expect(kvs).toMatchObject([{ value: btoa('without the primary') }])
})

// The primary requests the next view as it stops gracefully. After its restart, it is in that view while the others are
// still in the old one. It becomes ready only once they agree on a view, and no client's write prompts them to.
test('a former primary finds a leader again though no client writes', async () => {
  const cluster = await startCluster(4, { engine: 'pbft' })
  const primary = await cluster.leader()
  // A stop does not wait until the request for the next view is durable. If that is lost, the member leads again, so
  // try a few times.
  for (let stops = 0; stops < 4 && (await cluster.leader()) === primary; stops++) {
    await cluster.member(primary).stop(5000)
    await cluster.member(primary).start()
    await cluster.until(async () => (await fetch(`${cluster.member(primary).url}/readyz`)).ok)
  }

  expect(await cluster.leader()).not.toBe(primary)
})

// An operator replaces a PBFT member with the same commands as for any other engine. The members consent because the
// command is given all their endpoints.
test('a member joins with the consent of the others and survives a restart, and another one leaves', async () => {
  useSmallPbftWindow()
  const cluster = await startCluster(4, { engine: 'pbft', electionTimeout: 2000, heartbeatInterval: 100 })
  const endpoints = ['--command-timeout', '60s', '--endpoints', cluster.members.map(({ url }) => url).join(',')]

  // Add member 5. `plan` reserves its name and ports. `signingKeys` creates its key, and `keys` are the flags for that.
  const added = await cluster.plan()
  const { name, peerUrl } = added
  const keyFlagsOf = cluster.signingKeys()
  const keys = keyFlagsOf(added)
  const add = ['member', 'add', name, '--peer-urls', peerUrl, '--signers-file', keys.signersFile ?? '']
  const result = await runCommandInProcess([...add, ...endpoints])
  expect(result.stderr + result.stdout).toMatch(/--engine=pbft .*--signing-key-file=/)

  // It starts and accepts writes, also after a restart.
  const initialCluster = cluster.members.map((member) => `${member.name}=${member.peerUrl}`).join(',')
  await added.start({ initialCluster, initialClusterState: 'existing', ...keys })
  const canWrite = async (): Promise<boolean> => 'header' in (await cluster.ask(5, 'KV/Put', { key, value: key }))
  await cluster.until(canWrite)

  await added.stop()
  await added.start()
  await cluster.until(canWrite)

  // Member 2 is removed and halts, and the others go on.
  const removed = await runCommandInProcess(['member', 'remove', 'm2', ...endpoints])
  expect(removed, removed.stderr).toMatchObject({ code: 0, stdout: expect.stringMatching(/is removed/) })
  await cluster.until(async () => cluster.member(2).halted?.code === 'removed')
  await cluster.until(canWrite)
})
