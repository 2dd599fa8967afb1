import { engines, memberPartsOf, MemberWithLeases, pbftEngineWith } from 'synod/internal/assembly'
import type { Engine } from 'synod/internal/assembly'
import { isByzantineEngine } from 'synod/internal/core'
import type { Index } from 'synod/internal/core'
import type { MemberHooks } from 'synod/internal/member'
import type { ProcessParts } from 'synod/internal/runtime'
import { budgetLimits, type ReplicatedStore, type StoreContext } from 'synod/internal/store'
import type { ServerConfig } from '../config/server-config.ts'
import { pendingLimits, requestTimeoutOf } from '../config/client-limits.ts'
import { mayLackUsersChange } from '../etcd/auth/restored-permissions.ts'
import { RaiseFilter } from '../etcd/cluster/raise-filter.ts'
import { failedCheckIn } from '../etcd/maintenance/failed-check.ts'

// Builds a server's member from a consensus engine, the replicated store and the server's settings.

/**
 * The largest snapshot that a member accepts from a peer. With PBFT, the store can grow to `budgetLimits.storeBytes`
 * (2 GiB) whatever this member's quota is. A snapshot is larger than the data in it, so the limit is twice that size,
 * plus 1 GiB.
 */
const fetchBytesMax = 2 * budgetLimits.storeBytes + 2 ** 30

const copyAdvice = {
  ifMoved:
    'If the member has moved, run `synod member update NAME --peer-urls URL`, or name its new address in the ' +
    "others' --initial-cluster. If its --initial-advertise-peer-urls is out of date, correct that",
  forStaging:
    'For staging or a rehearsal, restore a snapshot into a new cluster instead (docs/operate/backup.md#restore-a-backup)',
}

interface Assembled {
  readonly member: MemberWithLeases<unknown, unknown, StoreContext>
  /**
   * `mayLackUsersChange` is true if the users and permissions read from disk may lack a change that the cluster has
   * acknowledged. It is filled in later, when the engine starts.
   */
  readonly restored: { readonly mayLackUsersChange: boolean }
}

/** Builds the member from its engine, the store and the configured limits. */
export async function assemble(
  config: ServerConfig,
  parts: ProcessParts,
  machine: ReplicatedStore,
  hooks: MemberHooks<StoreContext>,
): Promise<Assembled> {
  const engine = await engineOf(config)

  // The hooks `started` and `decided` use `member`, which is created at the end of this function. They run only later.

  // Once the engine has started, its log shows whether a change of the users may be missing from the store.
  const restored = { mayLackUsersChange: false }
  const started = (): void => {
    // These are the commands in the log that are not known to be committed. A member is `repairing` if its disk has
    // lost records.
    const undecided = engine.undecided(member.engine.state)
    restored.mayLackUsersChange = mayLackUsersChange(member.status.repairing, undecided)
  }

  // The cluster's _level_ says which features the members may use. With PBFT, a faulty member could propose to raise it
  // before all members support the new level. `raises` prevents that in two steps:
  //
  // 1. When a log entry is decided, the hook `decided` tells it who the members are at that entry.
  // 2. When the store applies a raise in that entry, `admitsRaise` asks it whether those members support the level.
  const raises = new RaiseFilter()
  const decided = (index: Index): void => {
    if (isByzantineEngine(member.engine)) raises.decided(index, member.engine.membershipAt(index), member.applied)
  }
  machine.admitsRaise = (index, level) => raises.admits(index, level)

  const memberParts = memberPartsOf({
    ...parts,
    engine,
    machine,
    hooks: {
      ...hooks,
      started,
      decided,
      callerOf: (context) => context.caller,
      sizeBytes: () => machine.store.sizeInUseBytes,
      // True while a file in the data directory says that this member's data has differed from that of its peers.
      isDiverged: failedCheckIn(config.directory),
    },
    timing: { electionTimeoutMin: config.electionTimeout, heartbeatInterval: config.heartbeatInterval },
    settings: {
      ...parts.settings,
      copyAdvice,
      leaderPriority: config.leaderPriority,
      acceptRevertedMajority: config.acceptRevertedMajority && (config.restoreName ?? true),
      segmentBytes: config.journalSegmentBytes,
      changes: { learners: config.maxLearners, patience: requestTimeoutOf(config) },
      // Write only one piece of a snapshot in each tick (a "turn"), so that clients are not held up. A piece
      // holds about 800 revisions, and takes about as long to write as the puts of one tick take to apply.
      snapshots: {
        entries: config.snapshotEntries,
        piecesPerTurn: 1,
        fetchBytesMax,
        ...(config.keptEntries !== undefined && { keepEntries: config.keptEntries }),
      },
      proposals: { ...pendingLimits(config.engine), patience: requestTimeoutOf(config) },
    },
  })
  const member = new MemberWithLeases(memberParts)

  return { member, restored }
}

/** The configured engine. For demonstrations, `synod cluster dev` can set `attack` to get a PBFT engine that lies. */
async function engineOf({ engine, attack }: ServerConfig): Promise<Engine> {
  if (attack === undefined) return engines[engine]
  const { LyingPbft } = await import('synod/internal/lab/pbft')
  return pbftEngineWith((env, options) => new LyingPbft(env, options, () => undefined, attack))
}
