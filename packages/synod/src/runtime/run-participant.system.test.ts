import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { decodeUtf8, type Command, type NodeId, type Protocol } from '../core/index.ts'
import { BenOr, benOrCodec, defaultBenOrOptions } from '../protocols/ben-or/index.ts'
import { ChandraToueg, chandraTouegCodec } from '../protocols/chandra-toueg/index.ts'
import { HeartbeatDetector, type HeartbeatState } from '../protocols/failure-detectors/index.ts'
import { defaultPaxosOptions, Paxos, paxosCodec } from '../protocols/paxos/index.ts'
import { jsonCommand } from '../simulator/index.ts'
import { runParticipant, type RunningParticipant, type RunParticipantOptions } from './index.ts'
import { freePorts } from '../../../../verify/free-ports.ts'

// Goal: the single-decision protocols decide on real disks and sockets, keep their decisions across a restart, and
// refuse a wiped disk. Method: three participants in this process.

const names = ['a', 'b', 'c']
let root: string
let members: Record<string, string>
const running = new Set<{ close(): Promise<void> }>()

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-participants-'))
  const first = await freePorts(names.length)
  members = Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${first + i}`]))
})

afterEach(async () => {
  await Promise.all([...running].map(async (participant) => participant.close()))
  running.clear()
  rmSync(root, { recursive: true })
})

/** Starts participants, and collects what each of them decides. */
class Group<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  readonly decisions = new Map<NodeId, string[]>()
  readonly started = new Map<NodeId, RunningParticipant<P>>()
  private readonly options: Pick<RunParticipantOptions<P, Message, Durable>, 'make' | 'codec'>
  /** Wakes `until` when a participant has begun or decided. */
  private onProgress: () => void = () => undefined

  constructor(options: Pick<RunParticipantOptions<P, Message, Durable>, 'make' | 'codec'>) {
    this.options = options
  }

  async start(node: NodeId, more: Partial<RunParticipantOptions<P, Message, Durable>> = {}) {
    const decided: string[] = []
    this.decisions.set(node, decided)
    const participant = await runParticipant({
      ...this.options,
      node,
      data: join(root, node),
      members,
      group: 'test',
      segmentBytes: 64 * 1024,
      observer: {
        begin: () => setImmediate(() => this.onProgress()),
        decides: (_index: number, _term: number, command: Command | undefined) => {
          decided.push(command === undefined ? '' : decodeUtf8(command.bytes))
          this.onProgress()
        },
      },
      ...more,
    })
    running.add(participant)
    this.started.set(node, participant)
    return participant
  }

  async startAll(): Promise<void> {
    await Promise.all(names.map(async (node) => this.start(node)))
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise<void>((resolve) => (this.onProgress = resolve))
  }

  async stop(node: NodeId): Promise<void> {
    const participant = this.started.get(node)
    this.started.delete(node)
    if (participant !== undefined) running.delete(participant)
    await participant?.close()
  }

  /** Starts all participants, lets each propose, and waits until all have decided. Returns the distinct decisions. */
  async decide(propose: (protocol: P, i: number) => unknown): Promise<string[]> {
    await this.startAll()

    // Until the others have admitted a participant, `call` does nothing and returns undefined.
    const waiting = new Set(names)
    await this.until(() => {
      for (const node of waiting) {
        const hasProposed = this.started.get(node)?.call((protocol) => {
          propose(protocol, names.indexOf(node))
          return true
        })
        if (hasProposed === true) waiting.delete(node)
      }
      return waiting.size === 0
    })

    await this.until(() => [...this.decisions.values()].every((decided) => decided.length > 0))
    return [...new Set([...this.decisions.values()].flat())]
  }
}

test('Paxos decides one value, and a participant that is started again still knows it', async () => {
  const paxos = new Group({ make: (env, nodes) => new Paxos(env, nodes, defaultPaxosOptions), codec: paxosCodec })
  const chosen = await paxos.decide((protocol, i) => protocol.propose(jsonCommand(i)))
  expect(chosen).toHaveLength(1)

  await paxos.stop('a')
  await paxos.start('a')
  expect(paxos.decisions.get('a')).toEqual(chosen)
})

test('Ben-Or decides one bit', async () => {
  // `f` is the number of crashes to tolerate.
  const options = { ...defaultBenOrOptions, f: 1 }
  const benOr = new Group({ make: (env, nodes) => new BenOr(env, nodes, options), codec: benOrCodec })

  expect(await benOr.decide((protocol, i) => protocol.propose(i === 0 ? 0 : 1))).toHaveLength(1)
})

test('Chandra-Toueg decides one value', async () => {
  const detectorOptions = { intervalMin: 20, intervalMax: 40, timeout: 200, growth: 10, grace: 1 }
  const consensus = new Group({
    make: (env, nodes) =>
      new ChandraToueg(env, nodes, {
        againMin: 50,
        againMax: 100,
        // `place().output` is where the consensus protocol keeps its failure detector's state.
        detector: (inner, all, place) =>
          new HeartbeatDetector(inner, all, detectorOptions, () => place().output as HeartbeatState),
      }),
    codec: chandraTouegCodec,
  })

  expect(await consensus.decide((protocol, i) => protocol.propose(jsonCommand(i)))).toHaveLength(1)
})

test('a participant whose disk was wiped cannot rejoin', async () => {
  const paxos = new Group({ make: (env, nodes) => new Paxos(env, nodes, defaultPaxosOptions), codec: paxosCodec })
  await paxos.decide((protocol, i) => protocol.propose(jsonCommand(i)))

  await paxos.stop('c')
  rmSync(join(root, 'c'), { recursive: true })
  const halted = Promise.withResolvers<unknown>()
  const wiped = await paxos.start('c', { onHalt: halted.resolve })

  expect(await halted.promise).toMatchObject({ code: 'lost-disk' })
  // `call` returns undefined for a participant that is not running.
  expect(wiped.call(() => 'it runs')).toBe(undefined)
  expect(paxos.decisions.get('c')).toEqual([])
})

test('a directory keeps its group, and is not shared', async () => {
  const paxos = new Group({ make: (env, nodes) => new Paxos(env, nodes, defaultPaxosOptions), codec: paxosCodec })
  const alone = await paxos.start('a')
  expect(alone.call(() => 'it runs before the others have met it')).toBe(undefined)

  // A second participant cannot use the same directory.
  await expect(paxos.start('a')).rejects.toMatchObject({ detail: { code: 'locked' } })

  // The directory was created for the group "test".
  await paxos.stop('a')
  await expect(paxos.start('a', { group: 'another' })).rejects.toMatchObject({ halt: { code: 'incompatible' } })

  // An address that other machines could reach is refused too.
  await expect(paxos.start('a', { members: { a: '192.0.2.1:7001' } })).rejects.toThrow('not a loopback address')
})
