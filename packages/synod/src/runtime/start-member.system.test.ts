import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { assert, type Halt, type Host, type Logger, type NodeId, type Ports, type Refusal } from '../core/index.ts'
import { writeContact } from '../member/index.ts'
import { type StartMemberOptions, type RunningMember, startMember } from './start-member.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'

// Tests how `startMember` starts, halts and closes a member, with real directories and sockets. The members are
// `Scribe`s in a chain: `start('a', 'b', port)` starts a, which sends to b at that port. The last member of a chain
// sends to 'nobody' at `unusedPort`.
//
// `member.enter(call)` runs a call inside a member, as a client's request would. `ports.endOfTurn()` asks the runtime
// to call the member's `flush`.

const cluster = '0123456789abcdef'
/** Nothing listens at this port. */
const unusedPort = 1
const nothing = (): void => {}
const silent: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing }

let root: string
let running: RunningMember[]
beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'synod-member-'))
  running = []
})
afterEach(async () => {
  await Promise.all(running.map((member) => member.close()))
  fs.rmSync(root, { recursive: true })
})

/**
 * A minimal member. It stores each message, and sends one to its `next` peer when that is durable. It also sends one
 * when it first connects.
 */
class Scribe implements Host {
  readonly ports: Ports
  readonly next: NodeId
  received = 0
  /** The sender of each message that has arrived. */
  readonly senders: NodeId[] = []
  /** Once this is set, `arrived` fails an assertion, and `flush` halts the member right after sending its message. */
  failing = false

  constructor(ports: Ports, next: NodeId, port: number) {
    this.ports = ports
    this.next = next
    ports.links.reconfigure({ [next]: writeContact({ peerUrls: [`http://127.0.0.1:${port}`] }) })
  }

  arrived(from: NodeId, frame: Uint8Array): void {
    assert(!this.failing, 'a scribe does not fail')
    const failure = this.ports.disk.write('heard', this.received, frame)
    this.received++
    this.senders.push(from)
    if (failure !== undefined) {
      this.ports.halt({ code: 'disk', message: failure.message, cause: failure })
      return
    }
    this.ports.disk.sync('heard', () => this.ports.endOfTurn())
  }

  flush(): void {
    this.ports.links.send(this.next, 'urgent', [Uint8Array.of(this.received)])
    if (this.failing) this.ports.halt({ code: 'disk', message: 'cannot go on' })
  }

  greeted(_: unknown, answer: (refusal: Refusal | undefined) => void): void {
    answer(undefined)
  }

  alarm(): void {}
  refused(): void {}
  connected(): void {
    if (this.received === 0) this.ports.endOfTurn()
  }
  introduce(): undefined {}
}

/** The halts that members have reported. A test that checks this list empties it first. */
const halts: Halt[] = []

async function start(
  id: NodeId,
  next: NodeId,
  port: number,
  changes: Partial<StartMemberOptions> = {},
): Promise<{ scribe: Scribe; member: RunningMember }> {
  let scribe: Scribe | undefined
  const member = await startMember({
    directory: join(root, id),
    listen: { host: '127.0.0.1', port: 0 },
    log: silent,
    onHalt: (halt) => void halts.push(halt),
    limits: { backoffMin: 5, backoffMax: 20 },
    open: (ports) => {
      scribe = new Scribe(ports, next, port)
      return { host: scribe, identity: Promise.resolve({ cluster, id, diskId: `disk-${id}`, protocol: 'raft' }) }
    },
    ...changes,
  })
  running.push(member)
  if (scribe === undefined) throw new Error('the member was not opened')
  return { scribe, member }
}

/** Uses a port below the range that the system assigns, so that no other socket gets it by chance once it is closed. */
async function startAtOwnPort(id: NodeId): ReturnType<typeof start> {
  for (let tries = 0; ; tries++) {
    const port = 20_000 + Math.floor(Math.random() * 12_000)
    try {
      return await start(id, 'nobody', unusedPort, { listen: { host: '127.0.0.1', port } })
    } catch (error) {
      if (tries === 20) throw error
    }
  }
}

test('a member uses its directory and its peers, and releases both when it is closed', async () => {
  const b = await startAtOwnPort('b')
  const a = await start('a', 'b', b.member.port)
  await eventually(() => expect(b.scribe.received).toBe(1))

  a.member.enter(() => a.scribe.flush())
  await eventually(() => expect(b.scribe.received).toBe(2))
  expect(fs.readFileSync(join(root, 'b', 'heard')).length).toBe(2)

  await expect(start('b', 'nobody', unusedPort)).rejects.toThrow(
    `${join(root, 'b')} is in use by process ${process.pid}`,
  )

  await b.member.close()
  const again = await start('b', 'nobody', unusedPort, { listen: { host: '127.0.0.1', port: b.member.port } })
  expect(again.member.port).toBe(b.member.port)
})

test('a broken invariant halts the member, is reported once, and stops all sending', async () => {
  halts.length = 0
  const b = await start('b', 'nobody', unusedPort)
  const a = await start('a', 'b', b.member.port)
  const c = await start('c', 'a', a.member.port)
  await eventually(() => expect(a.scribe.received).toBe(1))
  // b gets one message when a connects, and another when a has stored c's.
  await eventually(() => expect(b.scribe.received).toBe(2))

  // A message from c makes a fail its assertion.
  a.scribe.failing = true
  c.member.enter(() => c.scribe.flush())
  await eventually(() => expect(halts.length).toBe(1))
  expect(halts[0]).toMatchObject({ code: 'assertion', message: 'assertion failed: a scribe does not fail' })

  // The halted member can no longer send, whether through `flush` or directly.
  a.member.enter(() => a.scribe.flush())
  expect(a.scribe.ports.links.send('b', 'urgent', [Uint8Array.of(1)])).toBe(false)

  // Nor does a report another halt when c sends again. The new member d then sends b its third message.
  c.scribe.ports.links.send('a', 'urgent', [Uint8Array.of(2)])
  const d = await start('d', 'b', b.member.port)
  await eventually(() => expect(b.scribe.senders).toContain('d'))
  expect(b.scribe.senders).toEqual(['a', 'a', 'd'])
  expect(halts).toHaveLength(1)
  expect(d.scribe.received).toBe(0)
})

test('a message is not sent if the member halts in the same tick', async () => {
  halts.length = 0
  const b = await start('b', 'nobody', unusedPort)
  const a = await start('a', 'b', b.member.port)
  await eventually(() => expect(b.scribe.received).toBe(1))

  a.scribe.failing = true
  a.member.enter(() => a.scribe.flush())
  expect(halts.map((halt) => halt.code)).toEqual(['disk'])

  // Only the message of a new member reaches b.
  await start('d', 'b', b.member.port)
  await eventually(() => expect(b.scribe.senders).toContain('d'))
  expect(b.scribe.senders).toEqual(['a', 'd'])
})

test('a failed start releases the directory and the port', async () => {
  const b = await start('b', 'nobody', unusedPort)

  const taken = { listen: { host: '127.0.0.1', port: b.member.port } }
  await expect(start('a', 'b', unusedPort, taken)).rejects.toMatchObject({
    name: 'StartFailed',
    detail: { code: 'address' },
  })

  // The disk cannot be opened if a leftover file cannot be removed.
  const leftover = join(root, 'a', '.filling-spare')
  fs.mkdirSync(leftover)
  await expect(start('a', 'b', unusedPort)).rejects.toMatchObject({
    name: 'StartFailed',
    detail: { code: 'directory' },
  })

  fs.rmdirSync(leftover)
  await start('a', 'b', b.member.port)
})

test('a member that halts during startup never listens, and reports why', async () => {
  halts.length = 0
  const failing = start('a', 'b', unusedPort, {
    open: (ports) => {
      ports.disk.list(() => ports.halt({ code: 'corrupt', message: 'the identity cannot be read' }))
      return { host: new Scribe(ports, 'b', unusedPort), identity: new Promise(() => {}) }
    },
  })

  await expect(failing).rejects.toMatchObject({ name: 'HaltedAtStart', halt: { code: 'corrupt' } })
  expect(halts).toEqual([])

  // The directory was released.
  await start('a', 'b', unusedPort)
})

test('the start is rejected if the member halts while `open` waits for the disk', async () => {
  const failing = start('a', 'b', unusedPort, {
    open: async (ports) => new Promise(() => ports.disk.list(() => assert(false, 'the directory can be listed'))),
  })

  await expect(failing).rejects.toMatchObject({ name: 'HaltedAtStart', halt: { code: 'assertion' } })

  // The directory was released.
  await start('a', 'b', unusedPort)
})

test('the start is rejected if a disk operation throws instead of calling back', async () => {
  const failing = start('a', 'b', unusedPort, {
    open: (ports) => {
      ports.disk.list(() => ports.disk.sync('../elsewhere', nothing))
      return { host: new Scribe(ports, 'b', unusedPort), identity: new Promise(() => {}) }
    },
  })

  await expect(failing).rejects.toThrow('plain file name')

  // The directory was released.
  await start('a', 'b', unusedPort)
})
