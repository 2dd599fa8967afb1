import type { JSX } from 'preact'
import type { LogLook } from '../lenses/parts/log-look.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import { Ring } from '../view/ring.tsx'
import { CopyOnWrite } from './logs/copy-on-write.tsx'
import { Disks } from './logs/disks.tsx'
import { Legend, shows } from './logs/features.tsx'
import { MessageFields } from './logs/message-fields.tsx'
import type { PictureProps } from './picture.ts'
import { Roles } from './logs/roles.tsx'
import { Log } from './logs/row.tsx'
import './logs/panels.css'

/** The table of logs has one column for each log index, within these limits. */
const columnsMin = 4
const columnsMax = 12
/** With more columns than this, the logs take space from the ring. */
const shortLogColumnsMax = 6
/** With more members than this, the logs are drawn smaller on a phone. */
const fullSizeRowsMax = 5

/**
 * The playground's picture for Raft and Multi-Paxos, at the moment `at` of a recorded run: the ring of members with
 * their election timers, and their logs colored by term.
 *
 * It draws each member's visible state, called its look. `lookAt` returns undefined for a member that is down, and
 * `lastLookAt` returns its last look. A look's `cells` are the last entries of the log, and `firstCell` is the number
 * of entries before them.
 *
 * A lesson introduces the picture's features one by one, and `shows` says whether to draw one. `LogMark` and `LogPanel`
 * in session/lesson.ts list them all. The panels `disk` and `roles` replace the logs, and `copy-on-write` replaces the ring.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at } = props
  const looks = record.members.map((id) => lastLookAt(record, id, at) as LogLook | undefined)
  const indexes = shownIndexes(looks, shows(props, 'next'))

  // On a phone, the logs are below the ring, which must leave this many pixels for them.
  const needsMoreHeight = looks.length > 3 || shows(props, 'fields')
  const logsHeight = needsMoreHeight ? 310 : 270

  return (
    <div class={`beside-ring${indexes.length > shortLogColumnsMax ? ' long-logs' : ''}`}>
      {shows(props, 'copy-on-write') ? (
        <CopyOnWrite {...props} />
      ) : (
        <Ring {...props} {...(shows(props, 'timer') && { timerSpan: timerSpan(record) })} below={logsHeight} />
      )}
      <BesideRing {...props} looks={looks} indexes={indexes} />
    </div>
  )
}

/** The latest log indexes, as many as the table has columns for. */
function shownIndexes(looks: readonly (LogLook | undefined)[], showsNextIndex: boolean): number[] {
  const longestLog = Math.max(0, ...looks.map((look) => (look ? look.firstCell + look.cells.length : 0)))

  // A nextIndex mark can point just past the log, so it needs a spare column. That column is left out if the log fills
  // the table exactly, because index 1 would move out of view for it.
  const hasSpareColumn = showsNextIndex && longestLog !== columnsMax
  const lastIndex = Math.max(columnsMin, hasSpareColumn ? longestLog + 1 : longestLog)

  const count = Math.min(lastIndex, columnsMax)
  return Array.from({ length: count }, (_, i) => lastIndex - count + i + 1)
}

interface LogsProps extends PictureProps {
  /** In the order of the members. */
  readonly looks: readonly (LogLook | undefined)[]
  readonly indexes: readonly number[]
}

function BesideRing(props: LogsProps): JSX.Element {
  if (shows(props, 'disk')) return <Disks {...props} />
  if (shows(props, 'roles')) return <Roles {...props} />
  return <Logs {...props} />
}

/** The table of logs: a row of indexes, a row for each member, and a legend. */
function Logs(props: LogsProps): JSX.Element {
  const { record, at, looks, indexes } = props
  const nextIndex = (shows(props, 'next') ? newestLeader(record, at)?.nextIndex : undefined) ?? {}
  const hasMachines = shows(props, 'machine')
  return (
    <div
      class={`logs${looks.length > fullSizeRowsMax ? ' many-logs' : ''}${hasMachines ? ' with-machines' : ''}`}
      style={{ '--columns': indexes.length, '--rows': looks.length }}
    >
      <div class="log indexes">
        <span>{hasMachines ? 'Index' : record.lens.table.title}</span>
        {indexes.map((index) => (
          <span>{index}</span>
        ))}
        {hasMachines && <span>State machine</span>}
      </div>
      {record.members.map((id, i) => (
        <Log {...props} id={id} look={looks[i]} next={nextIndex[id]} />
      ))}
      <Legend {...props} hasNext={Object.keys(nextIndex).length > 0} />
      {shows(props, 'fields') && <MessageFields {...props} />}
    </div>
  )
}

/**
 * The leader whose nextIndex marks are drawn. A deposed leader may still believe that it leads, so this picks the one
 * whose log ends with the highest term. A cell's `note` is its term.
 */
function newestLeader(record: Recorded, at: number): LogLook | undefined {
  const lastTerm = ({ cells }: LogLook): number => Number(cells.at(-1)?.note ?? 0)
  return record.members
    .flatMap((id) => (lookAt(record, id, at) as LogLook | undefined) ?? [])
    .filter(({ role }) => role === 'leads')
    .toSorted((a, b) => lastTerm(b) - lastTerm(a))[0]
}

/** The milliseconds that a full timer circle stands for. Election timeouts are drawn from [T, 2T), so it is 2T. */
function timerSpan({ plan }: Recorded): number {
  const settings = plan?.settings as { readonly member?: { readonly electionTimeout?: number } } | undefined
  return 2 * (settings?.member?.electionTimeout ?? 1000)
}
