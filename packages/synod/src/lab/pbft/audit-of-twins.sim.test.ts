import { expect, test } from 'vitest'
import { AssertionFailed, choose, present, seeded, sha256, type NodeId, type RandomState } from '../../core/index.ts'
import { Audit, type Contradiction } from '../../protocols/pbft/audit.ts'
import { faultsOf, type Message } from '../../protocols/pbft/index.ts'
import {
  checkpointStatement,
  isPhaseSignedBy,
  isViewChangeSigned,
  type Verifying,
} from '../../protocols/pbft/statements.ts'
import { proposeAt, twinOf, twinsWorld, type TwinsWorld } from '../../../test/fixtures/pbft/twins-world.ts'

// Goal: whenever honest replicas' journals hold different decisions, the audit identifies at least f + 1 faulty
// replicas, each by two contradictory signed messages. It never accuses an honest replica.
// Method: each faulty replica runs twice, with one twin on each side of a changing partition. The seed determines
// message order, losses, timeouts and restarts.
//
// A "fork" is a pair of different decisions for one sequence number. `liars` are the faulty replicas.

function among<T>(stream: RandomState, choices: readonly T[]): T {
  return present(choices[choose(stream, choices.length)], 'there is a choice')
}

function shuffled<T>(stream: RandomState, items: readonly T[]): T[] {
  const rest = [...items]
  return items.flatMap(() => rest.splice(choose(stream, rest.length), 1))
}

/** Puts half of the honest replicas, and one twin of each faulty replica, on each side. */
function drawSides(stream: RandomState, { honest, liars }: TwinsWorld): readonly (readonly NodeId[])[] {
  const mixed = shuffled(stream, honest)
  const half = Math.floor(mixed.length / 2)
  return [
    [...mixed.slice(0, half), ...liars],
    [...mixed.slice(half), ...liars.map(twinOf)],
  ]
}

/**
 * Runs an event at a replica, unless it is down. After a fork, a quorum may prove a checkpoint that conflicts with the
 * replica's own history. The replica then fails an assertion, and is stopped.
 */
function unlessStopped(world: TwinsWorld, id: NodeId, event: () => void): void {
  if (!world.isUp(id)) return
  try {
    event()
  } catch (error) {
    if (!(error instanceof AssertionFailed && error.message.endsWith('must match the stable checkpoint'))) throw error
    world.crash(id)
  }
}

/** Proposes a command at a replica, fires one of its timers, or restarts it. */
function disturb(stream: RandomState, world: TwinsWorld, id: NodeId): void {
  const draw = choose(stream, 8)
  if (draw < 2) {
    proposeAt(world, id, `${id} ${world.sent.length}`)
  } else if (draw < 7) {
    world.fire(id, among(stream, world.timers(id)))
  } else {
    world.crash(id)
    world.start(id)
  }
}

/** Runs one side for a while. Messages to the other side are lost. */
function playSide(stream: RandomState, world: TwinsWorld, side: readonly NodeId[]): void {
  // Sometimes the whole side asks for a view change.
  if (choose(stream, 3) === 0)
    for (const id of side) unlessStopped(world, id, () => world.ask(id, (pbft) => pbft.resign()))

  const asked = among(stream, side)
  unlessStopped(world, asked, () => proposeAt(world, asked, `${asked} ${world.sent.length}`))
  for (const id of side) unlessStopped(world, id, () => world.fire(id, 'status'))

  // Deliver the messages in random order. One in 60 is lost, and now and then the receiver is disturbed.
  while (world.underWay.length > 0) {
    const packet = among(stream, world.underWay)
    const { from, to } = packet
    const isLost = !side.includes(to) || !world.isUp(to) || (from !== to && choose(stream, 60) === 0)
    if (isLost) {
      world.lose(packet)
      continue
    }

    unlessStopped(world, to, () => world.deliver(packet))
    if (choose(stream, 10 * side.length) === 0) unlessStopped(world, to, () => disturb(stream, world, to))
  }
}

/** Runs one seed. Each letter of `names` is a replica. */
function play(names: string, liarCount: number, seed: number): TwinsWorld {
  const stream = seeded(seed)
  const liars = shuffled(stream, names.split('')).slice(0, liarCount).join('')
  const checkpointInterval = among(stream, [2, 4, 32])
  const world = twinsWorld(names, liars, { checkpointInterval, window: 2 * checkpointInterval })

  let sides = drawSides(stream, world)
  // Stop at the first fork, because later ones would give the audit more evidence.
  for (let turn = 0; turn < 12 && forkIn(world) === undefined; turn++) {
    if (choose(stream, 6) === 0) sides = drawSides(stream, world)
    playSide(stream, world, among(stream, sides))
  }
  return world
}

/** Returns the kind of fork that the honest disks hold, or undefined if they hold none. */
function forkIn(world: TwinsWorld): 'within a view' | 'across views' | undefined {
  const records = world.honest.flatMap((id) => world.disk(id))
  const decided = records.flatMap((record) => (record.type === 'decided' ? [record.certificate] : []))
  const sameViewFlags = decided.flatMap((certificate) =>
    decided
      .filter((other) => other.sequence === certificate.sequence && other.digest !== certificate.digest)
      .map((other) => other.view === certificate.view),
  )
  if (sameViewFlags.length === 0) return undefined
  return sameViewFlags.includes(true) ? 'within a view' : 'across views'
}

function verifierOf(world: TwinsWorld): Verifying {
  return { env: { ...world.signatures.port(''), digest: sha256 }, options: { instance: '' } }
}

/** Audits the journals of the honest replicas. The cluster has only its first configuration, number 0. */
function auditOf(world: TwinsWorld): readonly Contradiction[] {
  const audit = new Audit({ ...verifierOf(world), groups: new Map([[0, { replicas: world.replicas }]]) })
  for (const id of world.honest) for (const record of world.disk(id)) audit.add(record)
  return audit.contradictions
}

/** Unpacks a message that carries other messages. */
function partsOf(message: Message): readonly Message[] {
  if (message.type === 'bundle') return message.messages
  return message.type === 'newView' ? message.prePrepares : [message]
}

/** Checks the signature of a view change, a checkpoint, or a vote in one of the three phases. */
function isSignedBy(world: TwinsWorld, signer: NodeId, message: Message): boolean {
  const verifier = verifierOf(world)
  if (message.type === 'viewChange') return message.signer === signer && isViewChangeSigned(verifier, message)
  if (message.type === 'checkpoint')
    return verifier.env.verify(signer, checkpointStatement('', message), message.signature)
  return (
    'view' in message &&
    'digest' in message &&
    isPhaseSignedBy(verifier, message.type, message, signer, message.signature)
  )
}

/**
 * Finds an accusation's two messages among those that the signer sent, and checks them independently of the audit.
 * Returns the kind of contradiction, or undefined if they prove none.
 */
function contradictionIn(
  world: TwinsWorld,
  { signer, signatures }: Contradiction,
): 'two votes' | 'a hidden commit' | undefined {
  const sentBySigner = world.sent.flatMap(({ by, message }) => (by === signer ? partsOf(message) : []))
  const findSigned = (signature: Uint8Array): Message | undefined =>
    sentBySigner.find(
      (message) =>
        'signature' in message &&
        message.signature.every((byte, i) => byte === signature[i]) &&
        isSignedBy(world, signer, message),
    )
  const [first, second] = signatures.map(findSigned)

  // A view change must report every request to which its sender has sent a commit since its stable checkpoint.
  if (first?.type === 'commit' && second?.type === 'viewChange') {
    const mustReport = second.view > first.view && second.stable.sequence < first.sequence
    const isReported = second.prepared.some(({ sequence, view }) => sequence === first.sequence && view >= first.view)
    return mustReport && !isReported ? 'a hidden commit' : undefined
  }

  // Otherwise they must be votes for different digests, with the same sequence number and view.
  if (first === undefined || second === undefined || !('digest' in first && 'digest' in second)) return undefined
  if (!('sequence' in first && 'sequence' in second) || first.sequence !== second.sequence) return undefined
  const [view, otherView] = [first, second].map((vote) => ('view' in vote ? vote.view : undefined))
  return view === otherView && first.digest !== second.digest ? 'two votes' : undefined
}

/** Checks the audit after each run. Returns the kinds of forks and contradictions that occurred. */
function audited(names: string, liarCount: number, seeds: number): ReadonlySet<string> {
  const met = new Set<string>()
  for (let seed = 1; seed <= seeds; seed++) {
    const world = play(names, liarCount, seed)
    const fork = forkIn(world)
    const accusations = auditOf(world)

    for (const accusation of accusations) {
      expect(world.liars, `seed ${seed}`).toContain(accusation.signer)
      const kind = contradictionIn(world, accusation)
      if (kind === undefined)
        expect.unreachable(`seed ${seed}: "${accusation.first}" and "${accusation.second}" prove nothing`)
      else met.add(kind)
    }

    if (fork === undefined) continue
    const f = faultsOf(world)
    expect(accusations.length, `seed ${seed}: a fork ${fork}`).toBeGreaterThan(f)
    met.add(fork)
  }
  return met
}

const clusters = [
  { names: 'abcd', liarCount: 2, seeds: 100 },
  { names: 'abcde', liarCount: 3, seeds: 30 },
  { names: 'abcdef', liarCount: 2, seeds: 40 },
  { names: 'abcdefg', liarCount: 3, seeds: 40 },
  { names: 'abcdefg', liarCount: 4, seeds: 30 },
  { names: 'abcdefghij', liarCount: 6, seeds: 15 },
]

for (const { names, liarCount, seeds } of clusters)
  test(`${liarCount} faulty replicas of ${names.length}: after each fork, the audit proves that f + 1 are faulty`, () => {
    // `audited` checks each run. Together, the runs must show both kinds of fork and both kinds of contradiction.
    expect(audited(names, liarCount, seeds)).toEqual(
      new Set(['within a view', 'across views', 'two votes', 'a hidden commit']),
    )
  })

test('2 faulty replicas of 5 cannot cause a fork, because two quorums share three replicas', () => {
  const liarCount = 2
  const seeds = 20

  const met = audited('abcde', liarCount, seeds)

  expect(met).not.toContain('within a view')
  expect(met).not.toContain('across views')
})
