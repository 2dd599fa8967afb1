import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { LogLook } from '../../lenses/parts/log-look.ts'
import { storeText, versionText, type MachineLook, type Version } from '../../lenses/parts/state-machine.ts'
import { looksAt, type Recorded } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'

/** The center of a version's box, as a percentage of the width. */
const centerOf = (i: number, count: number): number => (100 * (i + 0.5)) / count

/**
 * A panel that shows how the leader takes a snapshot without stopping, at the moment `at` of a recorded run.
 *
 * A write creates a new version of a key, and never changes an old one. So a snapshot only needs a frozen view that
 * points to the versions that were current when it began. The panel draws the versions in a row, with arrows from the
 * live store above them, and from the frozen view below them.
 *
 * A lesson can highlight the parts `live`, `frozen`, `version KEY=VALUE` and `file`. `part(name)` returns the CSS class
 * that highlights a part, if the lesson asks for it.
 */
export function CopyOnWrite({ record, at, part }: PictureProps): JSX.Element {
  // A look is a member's visible state, and its `machine` is the member's key-value store.
  const leader = looksAt(record, at).find(({ look }) => look.role === 'leads')
  const live = (leader?.look as LogLook | undefined)?.machine
  if (leader === undefined || live === undefined) return <p>No member leads.</p>

  // The frozen view is in memory only while its snapshot is being written.
  const snapshot = lastSnapshot(record, leader.id, at)
  const frozen = live.isSaving ? snapshot : undefined

  const overwritten = snapshot?.versions.filter((version) => !has(live, version)) ?? []
  const versions = [...overwritten, ...live.versions].toSorted((a, b) => a.key.localeCompare(b.key))

  // Names a version by who points to it: the live store, the frozen view, both or neither.
  const usageOf = (version: Version): string => {
    const isLive = has(live, version)
    if (frozen === undefined) return isLive ? 'current' : 'unused'
    if (!isLive) return 'old'
    return has(frozen, version) ? 'shared' : 'new'
  }

  return (
    <div class="copy-on-write">
      <div class="in-memory">
        <small>{leader.id}’s memory</small>
        <p class={`live-store ${part('live')}`}>
          <b>Live store</b> at index {live.lastApplied}
        </p>
        <Pointers from={live} versions={versions} kind="from-live" />
        <div class="versions">
          {versions.map((version) => (
            <span class={`${usageOf(version)}-version ${part('version', `${version.key}=${version.value}`)}`}>
              <b>{versionText(version)}</b>
              <small>{usageOf(version)}</small>
            </span>
          ))}
        </div>
        <Pointers from={frozen} versions={versions} kind="from-frozen" />
        {frozen !== undefined && (
          <p class={`frozen-view ${part('frozen')}`}>
            <b>Frozen view</b> at index {frozen.lastApplied}
          </p>
        )}
      </div>
      <div class={`on-disk ${part('file')}`}>
        <small>{leader.id}’s disk</small>
        {snapshot === undefined
          ? 'No snapshot yet'
          : `Snapshot up to ${snapshot.lastApplied}: ${live.isSaving ? 'being written…' : storeText(snapshot)}`}
      </div>
    </div>
  )
}

interface PointersProps {
  readonly from: MachineLook | undefined
  readonly versions: readonly Version[]
  readonly kind: string
}

/** An arrow from a store to each version that it refers to. `kind` is a CSS class. */
function Pointers({ from, versions, kind }: PointersProps): JSX.Element {
  const targets = versions.flatMap((version, i) =>
    from && has(from, version) ? `${centerOf(i, versions.length)}%` : [],
  )
  return (
    <svg class={kind} aria-hidden="true">
      {targets.map((x) => (
        <svg x={x} y="100%">
          <line y1="-100%" y2={-6} />
          <path d="M0 -2l-4 -7h8z" />
        </svg>
      ))}
    </svg>
  )
}

function has({ versions }: MachineLook, { key, revision }: Version): boolean {
  return versions.some((version) => version.key === key && version.revision === revision)
}

/** The store as it was when the member last began a snapshot, which is when `isSaving` last became true. */
function lastSnapshot(record: Recorded, id: NodeId, until: number): MachineLook | undefined {
  const machines = record
    .samples(id)
    .filter(({ at }) => at <= until)
    .map(({ look }) => (look as LogLook | undefined)?.machine)
  return machines.findLast((machine, i) => machine?.isSaving === true && machines[i - 1]?.isSaving !== true)
}
