import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { LogLook } from '../lenses/parts/log-look.ts'
import { storeText } from '../lenses/parts/state-machine.ts'
import { isMembershipText, shortText } from '../lenses/parts/store-text.ts'
import type { Cell } from '../recording/lens.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import type { LogMark, LogPanel } from '../session/lesson.ts'
import { Ring } from '../view/ring.tsx'
import { statusText } from '../view/status-text.ts'
import { CopyOnWrite } from './logs/copy-on-write.tsx'
import { Disks } from './logs/disks.tsx'
import { MessageFields } from './logs/message-fields.tsx'
import type { PictureProps } from './picture.ts'
import './logs/panels.css'

/** The table of logs has one column for each log index, within these limits. */
const columnsMin = 4
const columnsMax = 12
/** With more columns than this, the logs take space from the ring. */
const shortLogColumnsMax = 6
/** With more members than this, the logs are drawn smaller on a phone. */
const fullSizeRowsMax = 5
/** The style sheet has this many colors, which the terms use in turn. */
const termColorCount = 8

const featuresByDefault: readonly LogMark[] = ['committed', 'term', 'commit', 'next', 'no-op', 'timer', 'detail']

/** Whether to draw a feature. Each step of a lesson (`scene`) can list those that it has introduced so far. */
function shows({ scene }: PictureProps, feature: LogMark | LogPanel): boolean {
  const shown: readonly (LogMark | LogPanel)[] = scene?.shows ?? featuresByDefault
  return shown.includes(feature)
}

/**
 * The playground's picture for Raft and Multi-Paxos, at the moment `at` of a recorded run: the ring of members with
 * their election timers, and their logs colored by term.
 *
 * It draws each member's visible state, called its look. `lookAt` returns undefined for a member that is down, and
 * `lastLookAt` returns its last look. A look's `cells` are the last entries of the log, and `firstCell` is the number
 * of entries before them.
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
      {shows(props, 'disk') ? <Disks {...props} /> : <Logs {...props} looks={looks} indexes={indexes} />}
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

interface LegendItem {
  readonly feature: LogMark
  readonly isInPicture: boolean
  readonly text: string
  /** The CSS classes of the sample that is drawn before the text. */
  readonly icon?: string
}

/** Explains the notations that are in the picture, once the lesson has introduced them. */
function Legend(props: LogsProps & { readonly hasNext: boolean }): JSX.Element {
  const { record, looks, hasNext } = props
  const { table } = record.lens
  const cells = looks.flatMap((look) => look?.cells ?? []).filter((cell) => cell !== undefined)

  // The labels in `table` are the protocol's words: `firm` for a committed entry, and `open` for any other.
  const hasEntries = cells.length > 0
  const items: readonly LegendItem[] = [
    { feature: 'committed', isInPicture: hasEntries, text: table.firm, icon: 'entry-key firm-entry' },
    { feature: 'committed', isInPicture: hasEntries, text: table.open, icon: 'entry-key' },
    { feature: 'term', isInPicture: hasEntries, text: table.note },
    { feature: 'commit', isInPicture: hasEntries, text: 'commit index', icon: 'commit-key' },
    { feature: 'next', isInPicture: hasNext, text: '▲ leader’s nextIndex' },
    { feature: 'no-op', isInPicture: cells.some(({ text }) => text === 'no-op'), text: 'no-op: empty entry' },
    // Only a simulated run, which has a plan, has timers.
    { feature: 'timer', isInPicture: record.plan !== undefined, text: 'election timer', icon: 'timer-key' },
  ]

  return (
    <p class="key">
      {items
        .filter(({ feature, isInPicture }) => isInPicture && shows(props, feature))
        .map(({ text, icon }) => (
          <span>
            {icon !== undefined && <i class={icon} />} {text}
          </span>
        ))}
    </p>
  )
}

interface LogProps extends PictureProps {
  readonly id: NodeId
  readonly look: LogLook | undefined
  readonly indexes: readonly number[]
  /** The leader's nextIndex for this member, if it is shown. */
  readonly next: number | undefined
}

/**
 * One member's row: its name, its snapshot, its entries and, if the lesson shows it, its state machine.
 *
 * A step of a lesson can highlight an element by its names, such as `commit a`. `part(...names)` gives an element its
 * names, and returns a CSS class if the current step highlights it.
 */
function Log(props: LogProps): JSX.Element {
  const { record, at, part, id, look, indexes, next } = props
  const role = lookAt(record, id, at)?.role ?? 'down'
  const { compacted = 0, commitIndex } = look ?? {}

  // A snapshot has replaced the entries up to `compacted`. One box spans their columns.
  const inSnapshot = indexes.filter((index) => index <= compacted)

  // The signs for the commit index and for nextIndex, if they belong in this column.
  const marks = (index: number): JSX.Element => (
    <>
      {index === commitIndex && shows(props, 'commit') && <i class={`commit ${part('commit', id)}`} />}
      {index === next && <i class={`next ${part('next', id)}`} />}
    </>
  )

  return (
    <div class={`log ${role} ${part('log', id)}`}>
      <span class="owner">
        <b>{id}</b>
        {(shows(props, 'detail') || role === 'down') && (
          <small class={part('detail', id)}>
            {look === undefined || role === 'down' ? statusText(record, id, at) : detailOf(record, look)}
          </small>
        )}
      </span>
      {inSnapshot.length > 0 && (
        <span class="slot" style={{ gridColumn: `span ${inSnapshot.length}` }}>
          <span class={`log-entry snapshot ${part('snapshot', id)}`}>
            <small>{inSnapshot.length > 2 ? `snapshot up to ${compacted}` : 'snapshot'}</small>
          </span>
          {marks(compacted)}
        </span>
      )}
      {indexes.slice(inSnapshot.length).map((index) => {
        const cell = look?.cells[index - 1 - look.firstCell]
        return (
          <span class="slot">
            {cell !== undefined && <LogEntry {...props} index={index} cell={cell} />}
            {marks(index)}
          </span>
        )
      })}
      {shows(props, 'machine') && (
        <span class={`machine ${part('machine', id)}`}>
          {role !== 'down' && look?.machine && storeText(look.machine)}
        </span>
      )}
    </div>
  )
}

/** One entry of a member's log. */
function LogEntry(props: LogProps & { readonly index: number; readonly cell: Cell }): JSX.Element {
  const { record, part, id, index, cell } = props
  const { text, note: term, isFirm: isCommitted } = cell
  const { firm, open } = record.lens.table

  const colorClasses = `term-${Number(term) % termColorCount}${isCommitted ? ' firm-entry' : ''}`
  return (
    <span class={`log-entry ${colorClasses} ${part(`entry-${index}`, id, `term-${term}`)}`} title={text}>
      {shows(props, 'term') && <b>{term}</b>}
      <Content text={text} />
      <span class="unseen">{isCommitted ? firm : open}</span>
    </span>
  )
}

/** An entry's text in a full and a short form. The style sheet shows the one that fits the cell. */
function Content({ text }: { readonly text: string }): JSX.Element {
  // A membership entry's label is long, so it is broken into two lines.
  const isTall = isMembershipText(text)
  return (
    <>
      <small class={isTall ? 'full tall' : 'full'}>{isTall ? text.replace(' ', '\n') : text}</small>
      <small class="short">{shortText(text)}</small>
    </>
  )
}

/**
 * The line below a member's name. If the run has admin operations (`errands`), the line shows whom this member takes
 * for the voters (`electorate`).
 */
function detailOf({ plan }: Recorded, look: LogLook): string {
  const changesMembership = plan !== undefined && plan.errands.length > 0
  return changesMembership ? (look.electorate ?? look.detail) : look.detail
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

/** The time that a full timer circle stands for. Election timeouts are drawn from [T, 2T), so it is 2T. */
function timerSpan({ plan }: Recorded): number {
  const settings = plan?.settings as { readonly member?: { readonly electionTimeout?: number } } | undefined
  return 2 * (settings?.member?.electionTimeout ?? 1000)
}
