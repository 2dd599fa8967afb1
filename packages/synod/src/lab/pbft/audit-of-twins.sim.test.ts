import { expect, test } from 'vitest'
import { forkIn, playWithTwins } from '../../../test/fixtures/pbft/random-twins-run.ts'
import { knownSeedsFirst } from '../../../test/fixtures/simulator/cheap-runs.ts'
import { sha256, type NodeId } from '../../core/index.ts'
import { Audit, type Contradiction } from '../../protocols/pbft/audit.ts'
import { faultsOf, type Message } from '../../protocols/pbft/index.ts'
import {
  checkpointStatement,
  isPhaseSignedBy,
  isViewChangeSigned,
  type Verifying,
} from '../../protocols/pbft/statements.ts'
import type { TwinsWorld } from '../../../test/fixtures/pbft/twins-world.ts'

// Goal: whenever honest replicas' journals hold a "fork", which is two different decisions for one sequence number, the
// audit identifies at least f + 1 faulty replicas, each by two contradictory signed messages. It never accuses an
// honest replica.
// Method: `playWithTwins` runs each faulty replica ("liar") twice, with one twin on each side of a changing partition.
// The seed determines message order, losses, timeouts and restarts.

/** The cluster's instance name, which is part of every signed statement. */
const instance = ''

/** Verifies anyone's signatures. It never signs, so it needs no name of its own. */
function verifierOf(world: TwinsWorld): Verifying {
  return { env: { ...world.signatures.port(''), digest: sha256 }, options: { instance } }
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
    return verifier.env.verify(signer, checkpointStatement(instance, message), message.signature)

  const isVote = 'view' in message && 'digest' in message
  return isVote && isPhaseSignedBy(verifier, message.type, message, signer, message.signature)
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

  if (first === undefined || second === undefined) return undefined
  if (hidesCommit(first, second)) return 'a hidden commit'
  return areConflictingVotes(first, second) ? 'two votes' : undefined
}

/**
 * Whether a replica's view change conceals its own commit. For example, a replica that has sent a commit for sequence
 * number 5 in view 1 must list that number as `prepared` when it changes to view 2, unless its stable checkpoint covers
 * number 5 by then.
 */
function hidesCommit(commit: Message, viewChange: Message): boolean {
  if (commit.type !== 'commit' || viewChange.type !== 'viewChange') return false
  const mustReport = viewChange.view > commit.view && viewChange.stable.sequence < commit.sequence
  const isReported = viewChange.prepared.some(
    ({ sequence, view }) => sequence === commit.sequence && view >= commit.view,
  )
  return mustReport && !isReported
}

/** Whether two messages are for different digests, with the same sequence number and view. Checkpoints have no view. */
function areConflictingVotes(first: Message, second: Message): boolean {
  if (!('digest' in first && 'digest' in second && 'sequence' in first && 'sequence' in second)) return false
  const viewOf = (vote: Message): number | undefined => ('view' in vote ? vote.view : undefined)
  return first.sequence === second.sequence && viewOf(first) === viewOf(second) && first.digest !== second.digest
}

/** Checks the audit after a run. Returns the kinds of forks and contradictions that occurred. */
function checkAuditOfRun(names: string, liarCount: number, seed: number): string[] {
  const world = playWithTwins(names, liarCount, seed)
  const fork = forkIn(world)
  const accusations = auditOf(world)

  const occurred: string[] = []
  for (const accusation of accusations) {
    expect(world.liars, `seed ${seed}`).toContain(accusation.signer)
    const kind = contradictionIn(world, accusation)
    if (kind === undefined)
      expect.unreachable(`seed ${seed}: "${accusation.first}" and "${accusation.second}" prove nothing`)
    else occurred.push(kind)
  }

  if (fork === undefined) return occurred
  const f = faultsOf(world)
  expect(accusations.length, `seed ${seed}: a fork ${fork}`).toBeGreaterThan(f)
  return [...occurred, fork]
}

// In the seeds 1, 4 and 6 of four replicas, an honest one omits a commit that its stable checkpoint covers.
const clusters = [
  { names: 'abcd', liarCount: 2, seeds: [1, 4, 6, 45, 89] },
  { names: 'abcde', liarCount: 3, seeds: [1, 2, 6, 28] },
  { names: 'abcdef', liarCount: 2, seeds: [1, 2, 36, 40] },
  { names: 'abcdefg', liarCount: 3, seeds: [1, 2, 12, 22] },
  { names: 'abcdefg', liarCount: 4, seeds: [1, 2, 5, 8] },
  { names: 'abcdefghij', liarCount: 6, seeds: [1, 2, 10, 15] },
]

for (const { names, liarCount, seeds } of clusters)
  test(`${liarCount} faulty replicas of ${names.length}: after each fork, the audit proves that f + 1 are faulty`, () => {
    // Together, the runs must show both kinds of fork (the two decisions were made within a view, or across views), and
    // both kinds of contradiction.
    const missing = new Set(['within a view', 'across views', 'two votes', 'a hidden commit'])

    for (const seed of knownSeedsFirst(seeds, { last: 100, isGoalMissing: () => missing.size > 0 }))
      for (const kind of checkAuditOfRun(names, liarCount, seed)) missing.delete(kind)

    expect([...missing]).toEqual([])
  })

test('2 faulty replicas of 5 cannot cause a fork, because two quorums share three replicas', () => {
  const liarCount = 2
  const seeds = Array.from({ length: 20 }, (_, i) => i + 1)

  const occurred = seeds.flatMap((seed) => checkAuditOfRun('abcde', liarCount, seed))

  expect(occurred).not.toContain('within a view')
  expect(occurred).not.toContain('across views')
})
