import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { LogLook } from '../lenses/parts/log-look.ts'
import { storeText } from '../lenses/parts/state-machine.ts'
import { isMembershipText, shortText } from '../lenses/parts/store-text.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import type { LogMark, LogPanel } from '../session/lesson.ts'
import { Ring } from '../view/ring.tsx'
import { statusText } from '../view/status-text.ts'
import { CopyOnWrite } from './logs/copy-on-write.tsx'
import { Disks } from './logs/disks.tsx'
import { MessageFields } from './logs/message-fields.tsx'
import type { PictureProps } from './picture.ts'

const columnsMin = 4
const columnsMax = 12
/** The style sheet has this many colors, which the terms use in turn. */
const colors = 8
/** With more columns, the logs take space from the ring. */
const columnsFew = 6
/** With more rows, the logs are drawn smaller on a phone. */
const rowsFew = 5

const marksByDefault: readonly LogMark[] = ['committed', 'term', 'commit', 'next', 'no-op', 'timer', 'detail']

/** Whether to draw a detail. A lesson lists those that it has introduced so far. */
function shows({ scene }: PictureProps, detail: LogMark | LogPanel): boolean {
  const shown: readonly (LogMark | LogPanel)[] = scene?.shows ?? marksByDefault
  return shown.includes(detail)
}

/**
 * The picture for Raft and Multi-Paxos: the ring of members with their election timers, and their logs colored by term.
 * A member's look is its visible state, in which `cells` holds the end of its log.
 *
 * A lesson can highlight the parts of the ring and the panels, and `log ID`, `detail ID`, `entry-INDEX ID term-TERM`,
 * `snapshot ID`, `commit ID`, `next ID` and `machine ID`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at } = props
  const looks = record.members.map((id) => lastLookAt(record, id, at) as LogLook | undefined)

  // Show the latest log indexes, up to `end`.
  const last = Math.max(0, ...looks.map((look) => (look ? look.firstCell + look.cells.length : 0)))
  // There is a spare column for the nextIndex marks, unless it alone would push index 1 out of view.
  const end = Math.max(columnsMin, last === columnsMax || !shows(props, 'next') ? last : last + 1)
  const count = Math.min(end, columnsMax)
  const indexes = Array.from({ length: count }, (_, i) => end - count + i + 1)

  return (
    <div class={`beside-ring${count > columnsFew ? ' long-logs' : ''}`}>
      {shows(props, 'copy-on-write') ? (
        <CopyOnWrite {...props} />
      ) : (
        <Ring
          {...props}
          {...(shows(props, 'timer') && { timerSpan: timerSpan(record) })}
          // On a phone, the logs below the ring need this many pixels.
          below={looks.length > 3 || shows(props, 'fields') ? 310 : 270}
        />
      )}
      {shows(props, 'disk') ? <Disks {...props} /> : <Logs {...props} looks={looks} indexes={indexes} />}
    </div>
  )
}

interface LogsProps extends PictureProps {
  readonly looks: readonly (LogLook | undefined)[]
  readonly indexes: readonly number[]
}

function Logs(props: LogsProps): JSX.Element {
  const { record, at, looks, indexes } = props
  const nextIndex = (shows(props, 'next') ? newestLeader(record, at)?.nextIndex : undefined) ?? {}
  const hasMachines = shows(props, 'machine')
  return (
    <div
      class={`logs${looks.length > rowsFew ? ' many-logs' : ''}${hasMachines ? ' with-machines' : ''}`}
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

/** Explains the notations that are in the picture, once the lesson has introduced them. */
function Legend(props: LogsProps & { readonly hasNext: boolean }): JSX.Element {
  const { record, looks, hasNext } = props
  const { table } = record.lens
  const cells = looks.flatMap((look) => look?.cells ?? []).filter((cell) => cell !== undefined)
  const items: readonly (readonly [mark: LogMark, isDrawn: boolean, text: string, icon?: string])[] = [
    ['committed', cells.length > 0, table.firm, 'entry-key firm-entry'],
    ['committed', cells.length > 0, table.open, 'entry-key'],
    ['term', cells.length > 0, table.note],
    ['commit', cells.length > 0, 'commit index', 'commit-key'],
    ['next', hasNext, '▲ leader’s nextIndex'],
    ['no-op', cells.some(({ text }) => text === 'no-op'), 'no-op: empty entry'],
    ['timer', record.plan !== undefined, 'election timer', 'timer-key'],
  ]

  return (
    <p class="key">
      {items
        .filter(([mark, isDrawn]) => isDrawn && shows(props, mark))
        .map(([, , text, icon]) => (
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

/** One member's row: its name, its snapshot, its entries and, if the lesson shows it, its state machine. */
function Log(props: LogProps): JSX.Element {
  const { record, at, part, id, look, indexes, next } = props
  const role = lookAt(record, id, at)?.role ?? 'down'
  const { firm, open } = record.lens.table
  const { compacted = 0, commitIndex } = look ?? {}
  const inSnapshot = indexes.filter((index) => index <= compacted)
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
        const style = `term-${Number(cell?.note) % colors}${cell?.isFirm === true ? ' firm-entry' : ''}`
        return (
          <span class="slot">
            {cell !== undefined && (
              <span class={`log-entry ${style} ${part(`entry-${index}`, id, `term-${cell.note}`)}`} title={cell.text}>
                {shows(props, 'term') && <b>{cell.note}</b>}
                <Content text={cell.text} />
                <span class="unseen">{cell.isFirm ? firm : open}</span>
              </span>
            )}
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

/** An entry's text in a full and a short form. The style sheet shows the one that fits the cell. */
function Content({ text }: { readonly text: string }): JSX.Element {
  const isTall = isMembershipText(text)
  return (
    <>
      <small class={isTall ? 'full tall' : 'full'}>{isTall ? text.replace(' ', '\n') : text}</small>
      <small class="short">{shortText(text)}</small>
    </>
  )
}

/** The line below a member's name. In a run with admin operations, it lists the voters that the member counts. */
function detailOf({ plan }: Recorded, look: LogLook): string {
  return plan !== undefined && plan.errands.length > 0 ? (look.electorate ?? look.detail) : look.detail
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

/** Election timeouts are drawn from [T, 2T), so a full circle is 2T. */
function timerSpan({ plan }: Recorded): number {
  const settings = plan?.settings as { readonly member?: { readonly electionTimeout?: number } } | undefined
  return 2 * (settings?.member?.electionTimeout ?? 1000)
}
