import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { LogLook } from '../../lenses/parts/log-look.ts'
import { storeText, versionText, type MachineLook, type Version } from '../../lenses/parts/state-machine.ts'
import { looksAt, type Recorded } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'

/** The center of a version's box, as a percentage of the width. */
const centerOf = (i: number, count: number): number => (100 * (i + 0.5)) / count

/**
 * The leader's memory, in which the live store and a snapshot in progress share the unchanged values.
 *
 * A lesson can highlight `live`, `frozen`, `version KEY=VALUE` and `file`.
 */
export function CopyOnWrite({ record, at, part }: PictureProps): JSX.Element {
  const leader = looksAt(record, at).find(({ look }) => look.role === 'leads')
  const live = (leader?.look as LogLook | undefined)?.machine
  if (leader === undefined || live === undefined) return <p>No member leads.</p>

  // `live` is the store now, and `saved` is the store when its last snapshot began. While that snapshot is being
  // written, it is also `frozen` in memory.
  const saved = lastSnapshot(record, leader.id, at)
  const frozen = live.isSaving ? saved : undefined
  const old = saved?.versions.filter((version) => !has(live, version)) ?? []
  const versions = [...old, ...live.versions].toSorted((a, b) => a.key.localeCompare(b.key))

  const usageOf = (version: Version): string => {
    if (frozen === undefined) return has(live, version) ? 'current' : 'unused'
    if (!has(live, version)) return 'old'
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
        {saved === undefined
          ? 'No snapshot yet'
          : `Snapshot up to ${saved.lastApplied}: ${live.isSaving ? 'being written…' : storeText(saved)}`}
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

/** The store as it was when the member last began a snapshot. */
function lastSnapshot(record: Recorded, id: NodeId, until: number): MachineLook | undefined {
  const machines = record
    .samples(id)
    .filter(({ at }) => at <= until)
    .map(({ look }) => (look as LogLook | undefined)?.machine)
  return machines.findLast((machine, i) => machine?.isSaving === true && machines[i - 1]?.isSaving !== true)
}
