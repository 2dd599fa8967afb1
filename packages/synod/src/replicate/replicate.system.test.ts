import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { despiteSpawns, freePorts } from '../../../../verify/free-ports.ts'
import { crash } from '../../test/fixtures/replicate/crash.ts'
import { Rejected } from '../core/index.ts'
import { reply } from '../machine/index.ts'
import { versioned } from '../machine/versioned.ts'
import { replicate, type Replicated, type ReplicateOptions, type ReplicateSigning } from './index.ts'

// Goal: `replicate` works as its first example says, on real disks and sockets. Method: members in this process.

type State = { readonly hits: number }
type Counter = Replicated<State, { add: number }, State>
type Options = ReplicateOptions<State, { add: number }, State, unknown>

const machine = {
  initial: (): State => ({ hits: 0 }),
  apply: (state: State, command: { add: number }): State => {
    if (command.add < 0) throw new RangeError(`${command.add} is less than nothing`)
    return { hits: state.hits + command.add }
  },
}

let root: string
let members: Record<string, string>
const running = new Set<Counter>()

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-replicate-'))
  const first = await freePorts(5)
  members = Object.fromEntries(['a', 'b', 'c', 'd', 'e'].map((name, i) => [name, `127.0.0.1:${first + i}`]))
})

afterEach(async () => {
  await Promise.all([...running].map(async (member) => member.close()))
  running.clear()
  rmSync(root, { recursive: true })
})

/** Starts the member `node`. `among` names its cluster's members, one letter each, as in `start('a', 'abc')`. */
async function start(node: string, among: string, more: Partial<Options> = {}): Promise<Counter> {
  const listed = Object.fromEntries(among.split('').map((name) => [name, members[name] ?? '']))
  const options = { node, data: join(root, node), members: listed, machine, ...more }
  const counter = await despiteSpawns(async () => replicate(options))
  running.add(counter)
  return counter
}

test('leadership moves to a new member with a higher priority', async () => {
  const a = await start('a', 'a')

  await a.addMember('b', members['b'] ?? '')
  const b = await start('b', 'ab', { join: true, leaderPriority: 1 })

  await expect.poll(() => b.leads, { timeout: 30_000 }).toBe(true)
})

test('three members count together, one joins, one leaves, and one comes back', async () => {
  const [a, b, c] = await Promise.all([start('a', 'abc'), start('b', 'abc'), start('c', 'abc')])

  // Commands, reads and rejections work on every member.
  expect(await a.propose({ add: 1 })).toEqual({ hits: 1 })
  expect(await b.read((state) => state.hits)).toBe(1)
  await expect(c.propose({ add: -1 })).rejects.toMatchObject({
    name: 'Rejected',
    message: '-1 is less than nothing',
    detail: { code: 'thrown' },
    cause: { name: 'RangeError' },
  })
  await expect(c.propose({ add: Number.NaN })).rejects.toThrow('command.add is NaN, which JSON cannot carry')

  // A reader of `changes` sees every state.
  const seen: number[] = []
  const reader = (async () => {
    for await (const { hits } of b.changes()) {
      seen.push(hits)
      if (hits >= 4) break
    }
  })()
  for (let i = 0; i < 3; i++) await c.propose({ add: 1 })
  await reader
  expect(seen).toEqual([1, 2, 3, 4])

  // Member d joins, and c is removed.
  await a.addMember('d', members['d'] ?? '')
  const d = await start('d', 'abcd', { join: true })
  expect(await d.read()).toEqual({ hits: 4 })
  await expect.poll(() => d.members.find(({ name }) => name === 'd')).toMatchObject({ votes: true })
  await d.removeMember('c')
  expect(await c.closed).toMatchObject({ code: 'removed' })
  await expect(c.propose({ add: 1 })).rejects.toBeInstanceOf(Rejected)

  // Member b restarts, and catches up.
  await b.close()
  expect(await a.propose({ add: 1 })).toEqual({ hits: 5 })
  const restarted = await start('b', 'abcd')
  expect(await restarted.read()).toEqual({ hits: 5 })
})

/** Signing keys for PBFT members. */
function keysOf(names: string): (name: string) => ReplicateSigning {
  const pem = {
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  } as const
  const pairs = Object.fromEntries(names.split('').map((name) => [name, generateKeyPairSync('ed25519', pem)]))
  const publicKeys = Object.fromEntries(Object.entries(pairs).map(([name, { publicKey }]) => [name, publicKey]))
  return (name) => ({ key: pairs[name]?.privateKey ?? '', publicKeys })
}

test('four PBFT members count together, also while one is down, and change their membership by consent', async () => {
  const signing = keysOf('abcde')
  const startOne = async (name: string, among = 'abcd', more: Partial<Options> = {}): Promise<Counter> =>
    start(name, among, { engine: 'pbft', signing: signing(name), ...more })
  const first = await Promise.all(['a', 'b', 'c', 'd'].map(async (name) => startOne(name)))
  const [a, b, c, d] = first as [Counter, Counter, Counter, Counter]

  expect(await a.propose({ add: 1 })).toEqual({ hits: 1 })

  // Commands continue while d is down, and d catches up afterward.
  await d.close()
  expect(await b.propose({ add: 1 })).toEqual({ hits: 2 })
  const restarted = await startOne('d')
  expect(await restarted.read()).toEqual({ hits: 2 })

  // A new member needs a key of its own.
  const { publicKeys } = signing('e')
  const address = members['e'] ?? ''
  const publicKey = publicKeys['e'] ?? ''
  await expect(a.addMember('e', address)).rejects.toThrow('publicKey: pbft requires')
  const taken = a.addMember('e', address, { publicKey: publicKeys['b'] ?? '' })
  await expect(taken).rejects.toThrow('another member already uses this key')

  // A quorum adds member e.
  await Promise.all([a, b, c].map(async (member) => member.addMember('e', address, { publicKey })))
  const e = await startOne('e', 'abcde', { join: true })
  expect(await e.read()).toEqual({ hits: 2 })

  // It restarts only with the key with which it was added.
  await e.close()
  await expect(startOne('e', 'abcde', { signing: keysOf('abcde')('e') })).rejects.toThrow('added with a different key')
  const restartedE = await startOne('e', 'abcde')
  expect(await restartedE.read()).toEqual({ hits: 2 })
})

test('a quorum of PBFT members can remove a member, but one alone cannot', async () => {
  const signing = keysOf('abcde')
  const startSigning = async (name: string, more: Partial<Options> = {}): Promise<Counter> =>
    start(name, 'abcde', { engine: 'pbft', signing: signing(name), ...more })
  // Only the call that must time out gets a short limit, which a busy machine could exceed with any call.
  const [e, ...others] = await Promise.all([
    startSigning('e', { timeout: 2000 }),
    ...['a', 'b', 'c', 'd'].map(async (name) => startSigning(name, { timeout: 60_000 })),
  ])
  const [a, b] = others
  await a?.propose({ add: 1 })
  await expect.poll(async () => e.read()).toEqual({ hits: 1 })

  // Only e asks to remove d, so its call times out. Then the four others ask to remove e.
  await expect(e.removeMember('d')).rejects.toMatchObject({ name: 'Unknown', detail: { code: 'timeout' } })
  await Promise.all(others.map(async (member) => member.removeMember('e')))

  expect(a?.members.find(({ name }) => name === 'd')?.votes).toBe(true)
  expect(a?.members.find(({ name }) => name === 'e')?.votes).not.toBe(true)
  await expect(b?.removeMember('x')).rejects.toMatchObject({ detail: { code: 'unknown-member' } })
})

test('invalid PBFT options are explained', async () => {
  const signing = keysOf('abcd')
  const invalidOptions: [Partial<Options>, string][] = [
    [{}, "signing: pbft needs every member's public key, but the key for a is missing"],
    [{ signing: { ...signing('a'), key: signing('b').key } }, 'signing.key does not match'],
    [{ signing: { ...signing('a'), key: 'secret' } }, 'signing.key is not a valid key'],
    [{ signing: signing('a'), join: true }, 'pbft needs 5 to 13 members, including the joining one, but 4 are listed'],
    [{ signing: signing('a'), perform: async () => undefined }, 'perform: with pbft there are no effects'],
  ]

  for (const [options, message] of invalidOptions)
    await expect(start('a', 'abcd', { engine: 'pbft', ...options })).rejects.toThrow(message)

  await expect(start('a', 'abc', { engine: 'pbft' })).rejects.toThrow('pbft needs 4 to 13')
  await expect(start('a', 'abc', { signing: signing('a') })).rejects.toThrow('only the pbft engine')
})

test('a member whose directory was emptied is refused, and its callers are told why', async () => {
  const [, , c] = await Promise.all([start('a', 'abc'), start('b', 'abc'), start('c', 'abc')])

  await c.propose({ add: 1 })

  await c.close()
  rmSync(join(root, 'c'), { recursive: true })

  const wiped = await start('c', 'abc')
  await expect(wiped.read()).rejects.toThrow(/^this member has stopped: member c has lost its disk/)
})

test('an added member cannot join again with an empty directory', async () => {
  const a = await start('a', 'a')
  await a.addMember('b', members['b'] ?? '')
  const b = await start('b', 'ab', { join: true })
  await expect.poll(() => a.members.filter(({ votes }) => votes)).toHaveLength(2)

  await b.close()
  rmSync(join(root, 'b'), { recursive: true })

  await expect(start('b', 'ab', { join: true })).rejects.toThrow('member b has already run with another directory')
})

test('a command that is too large for a message is rejected, and the member keeps running', async () => {
  const a = await start('a', 'a')
  // The limit is 19 MiB for the whole encoded command.
  const large = { add: 1, padding: 'x'.repeat(19 * 1024 * 1024) }

  await expect(a.propose(large)).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'too-large' } })

  expect(await a.propose({ add: 1 })).toEqual({ hits: 1 })
})

test('a stopped member serves no local reads', async () => {
  const a = await start('a', 'a')
  await a.close()

  await expect(a.read((state) => state, { consistency: 'local' })).rejects.toThrow(Rejected)
})

test('a member that restarts without its peers serves local reads from the state that it had applied', async () => {
  const all = await Promise.all(['a', 'b'].map(async (node) => start(node, 'ab')))
  for (let i = 0; i < 3; i++) await all[0]?.propose({ add: 1 })
  await Promise.all(all.map(async (member) => member.close()))

  await using alone = await start('a', 'ab')
  expect(await alone.read((state) => state.hits, { consistency: 'local' })).toBe(3)
})

test('a long replay lets the event loop run, and a local read waits for its end', async () => {
  const first = await start('a', 'a')
  for (let i = 0; i < 6; i++) await first.propose({ add: 1 })
  // `crash` leaves the directory without the snapshot that `close` takes, so the next start must replay the log.
  await crash(first, join(root, 'a'))

  // The replay blocks for 12 ms in each command. A timer counts ticks, which it can only do if the replay yields. So
  // the commands see different ticks.
  const ticksSeenByCommands = new Set<number>()
  let tick = 0
  const timer = setInterval(() => tick++, 1)
  const apply: typeof machine.apply = (state, command) => {
    ticksSeenByCommands.add(tick)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 12)
    return machine.apply(state, command)
  }

  await using restarted = await start('a', 'a', { machine: { ...machine, apply } })

  expect(await restarted.read((state) => state.hits, { consistency: 'local' })).toBe(6)
  clearInterval(timer)
  expect(ticksSeenByCommands.size).toBeGreaterThan(2)
})

test('a single member keeps its state across restarts and snapshots', async () => {
  for (const starts of [1, 2]) {
    await using counter = await start('a', 'a', { engine: 'multi-paxos', snapshotEntries: 5 })
    for (let i = 0; i < 10; i++) await counter.propose({ add: 1 })
    expect(await counter.read((state) => state.hits)).toBe(10 * starts)
  }
})

test('a signal aborts one call, or closes the member', async () => {
  const stop = new AbortController()
  // Without the others there is no leader.
  const counter = await start('a', 'abc', { signal: stop.signal })

  const call = new AbortController()
  const waiting = counter.propose({ add: 1 }, { signal: call.signal })
  call.abort(new Error('too late'))
  await expect(waiting).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
  expect(await counter.read((state) => state.hits, { consistency: 'local' })).toBe(0)

  const second = counter.propose({ add: 1 })
  stop.abort()
  await expect(second).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'stopping' } })

  expect(await counter.closed).toBeUndefined()
})

test.each<[string, Partial<Options>, RegExp]>([
  ['an unknown name', { node: 'x' }, /^node: x is not one of the members \(a, b\)$/],
  ['a strange name', { members: { 'a b': 'localhost:1' } }, /^"a b" is not a valid member name/],
  ['no address', { members: { a: 'localhost' } }, /^members.a: localhost is not host:port$/],
  ['another machine', { members: { a: '10.0.0.1:7001' } }, /^10.0.0.1:7001 is not a loopback address: .*`tls`/],
  ['an open port', { listen: '0.0.0.0:7001' }, /^0.0.0.0:7001 is not a loopback address/],
  ['no data', { data: undefined as never }, /^data must be a non-empty string/],
  ['a list of members', { members: ['localhost:1'] as never }, /^members must be an object$/],
  ['no machine', { machine: undefined as never }, /^machine must be an object/],
  ['half a machine', { machine: { initial: machine.initial } as never }, /^machine\.apply must be a function$/],
  ['a function as the log', { log: (() => undefined) as never }, /^log must be an object with the methods/],
  ['no time', { timeout: -5 }, /^timeout must be a positive number, not -5$/],
  ['a fractional priority', { leaderPriority: 0.5 }, /^leaderPriority must be an integer from 0 to 1000, not 0.5$/],
  ['a priority with PBFT', { leaderPriority: 1, engine: 'pbft' }, /^leaderPriority: pbft rotates leadership/],
  ['no certificate', { tls: { cert: 'x', key: 'y', ca: 'z' } }, /^tls: cert, key and ca must be valid/],
  ['a half snapshot', { machine: { ...machine, restore: () => ({ hits: 0 }) } }, /define both/],
])('invalid options are explained: %s', async (_, more, message) => {
  await expect(start('a', 'ab', more)).rejects.toThrow(message)
})

test('the types of command, response, state and effect are inferred from the machine', async () => {
  const mails = Promise.withResolvers<string>()
  await using queue = await replicate({
    node: 'a',
    data: join(root, 'queue'),
    members: { a: members['a'] ?? '' },
    machine: {
      initial: () => ({ size: 0 }),
      // `reply` takes the new state, the response, and the effects, which are passed to `perform`.
      apply: (state, command: { title: string }) =>
        reply({ size: state.size + 1 }, `job ${state.size}`, [{ mail: command.title }]),
    },
    perform: ({ mail }) => {
      mails.resolve(mail.toUpperCase())
    },
  })

  const answer: string = await queue.propose({ title: 'sweep' })
  expect(answer).toBe('job 0')
  expect(await mails.promise).toBe('SWEEP')
  expect(await queue.read(({ size }) => size + 1)).toBe(2)
})

test('a burst of 12,345 proposals waits instead of being rejected, and is applied in order', async () => {
  const a = await start('a', 'a')

  const results = await Promise.all(Array.from({ length: 12_345 }, async () => a.propose({ add: 1 })))

  expect(results.findIndex(({ hits }, i) => hits !== i + 1)).toBe(-1)
  expect(a.metrics().commands).toBe(12_345)
})

test('a slow `apply` yields to the event loop, in a large batch and during the replay', async () => {
  // Each command blocks for 2 ms. Count how many run in one tick of the event loop.
  const cell = new Int32Array(new SharedArrayBuffer(4))
  let inTick = 0
  let mostInOneTick = 0
  const apply = ({ hits }: State): State => {
    if (inTick === 0) setImmediate(() => (inTick = 0))
    inTick++
    mostInOneTick = Math.max(mostInOneTick, inTick)
    Atomics.wait(cell, 0, 0, 2)
    return { hits: hits + 1 }
  }

  const first = await start('a', 'a', { machine: { ...machine, apply } })
  await Promise.all(Array.from({ length: 100 }, async () => first.propose({ add: 1 })))
  await crash(first, join(root, 'a'))
  const second = await start('a', 'a', { machine: { ...machine, apply } })

  expect(await second.read()).toEqual({ hits: 100 })
  // A time slice of 15 ms has room for eight commands, so 25 leaves a margin. A busy machine applies fewer, never more.
  expect(mostInOneTick).toBeLessThanOrEqual(25)
})

test('a member migrates its state once when it starts with a new version', async () => {
  const next = versioned({ ...machine, version: 1, previous: machine, migrate: ({ hits }) => ({ hits: 2 * hits }) })
  const old = await start('a', 'a')
  await old.propose({ add: 3 })
  await old.close()

  const upgraded = await start('a', 'a', { machine: next })
  await expect.poll(() => upgraded.version, { timeout: 20_000 }).toBe(1)
  expect(await upgraded.propose({ add: 1 })).toEqual({ hits: 7 })

  await upgraded.close()
  const restarted = await start('a', 'a', { machine: next })
  expect(await restarted.read()).toEqual({ hits: 7 })
})
