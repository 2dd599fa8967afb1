// The panels of free play that show a member's state and the messages in flight, with the buttons that act on them.
//
// All panels get the same three props. `player` holds the recorded run (`record`) and the moment that is shown (`at`).
// `session` holds the selected member and the opened message. `change` runs an action and redraws the page.

import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import type { Look } from '../recording/lens.ts'
import { isWorthShowing, type Fields, type Message } from '../recording/message.ts'
import { inFlight, lastLookAt, type Recorded } from '../recording/recording.ts'
import { actions, delay, drop, memberEdit } from '../session/actions.ts'
import type { FreePlayProps } from './change.ts'
import { EditButton } from './edit-button.tsx'
import { momentText } from './moment-text.ts'
import { statusText } from './status-text.ts'

/** The buttons that select a member, and the moves that the student can make on that member, such as crashing it. */
export function MemberActions(props: FreePlayProps): JSX.Element {
  const { session, player, change } = props
  const { record } = player
  const id = session.selected
  // No moves are offered while a challenge's solution is being shown.
  const allowsMoves = isEditable(record) && session.origin.solution === undefined

  return (
    <section class="inspector actions">
      <div class="buttons members" role="group" aria-label="Member to inspect">
        {record.members.map((member) => (
          <button
            type="button"
            class="button"
            aria-pressed={member === id}
            onClick={() => change(() => void (session.selected = member))}
          >
            {member}
          </button>
        ))}
      </div>
      {allowsMoves && (
        <div class="buttons">
          {actions.map((action) => {
            // The edit is undefined if the action is not available for this member.
            const edit = memberEdit(player, action, id)
            return (
              edit && <EditButton {...props} key={action.name} edit={edit} label={edit.label} shortcut={action.key} />
            )
          })}
          <button
            type="button"
            class="button"
            aria-disabled={session.moves === 0}
            onClick={() => change(() => session.undo())}
          >
            Undo
          </button>
        </div>
      )}
    </section>
  )
}

/** A move changes the run's plan, which is then simulated again. Some runs, such as a model checker's, have no plan. */
function isEditable(record: Recorded): boolean {
  return record.plan !== undefined
}

/** The selected member's state. If the member is down, this is its last state before it went down. */
export function MemberInspector({ session: { selected: id }, player: { record, at } }: FreePlayProps): JSX.Element {
  // A look is a member's visible state.
  const look = lastLookAt(record, id, at)
  const heading = [`Member ${id}`, statusText(record, id, at)].filter((part) => part !== '').join(': ')

  return (
    <section class="inspector">
      <h2>{heading}</h2>
      {look !== undefined && <FieldList fields={look.fields ?? fieldsFromCells(record, look)} />}
    </section>
  )
}

/**
 * Some protocols give a look no named fields, but only a row of table cells, such as the entries of a log. This turns
 * each cell that is not empty into a field, which is named after the cell's column.
 */
function fieldsFromCells(record: Recorded, { cells, firstCell }: Look): Fields {
  const { columns } = record.lens.table
  const columnNames = columns === 'members' ? record.members : columns

  const entries = cells.flatMap((cell, i) => {
    if (cell === undefined) return []

    // Columns without names are numbered from 1. `firstCell` is the number of columns before the first cell.
    const name = columnNames?.[i] ?? firstCell + i + 1
    return [[name, cell.text] as const]
  })
  return Object.fromEntries(entries)
}

/** With more messages than this, those that have the same text are collapsed into a group. */
const ungroupedMax = 8

/** Lists the messages in flight. While the run plays, they change too fast to read, so the list is empty. */
export function MessageList({ session, player, change }: FreePlayProps): JSX.Element {
  const { record, at, isPlaying } = player
  const messages = isPlaying ? [] : inFlight(record, at).filter(isWorthShowing)

  const renderMessage = (message: Message, i: number): JSX.Element => (
    <button
      key={`${message.from} ${message.to} ${message.number ?? i}`}
      type="button"
      class="listed-message"
      aria-pressed={message === session.opened}
      onClick={() => change(() => void (session.opened = message))}
    >
      {titleOf(message)}
    </button>
  )

  const renderGroup = (text: string): JSX.Element | JSX.Element[] => {
    const items = messages.filter((message) => textOf(message) === text).map(renderMessage)
    if (items.length === 1) return items

    return (
      <details key={text}>
        <summary>
          {text} ({items.length} messages)
        </summary>
        {items}
      </details>
    )
  }

  const distinctTexts = [...new Set(messages.map(textOf))]
  return (
    <section class="inspector">
      <h2>Messages in flight</h2>
      {messages.length === 0 && <p>{isPlaying ? 'Pause to inspect them.' : 'None at this moment.'}</p>}
      {messages.length > ungroupedMax ? distinctTexts.map(renderGroup) : messages.map(renderMessage)}
    </section>
  )
}

function textOf({ kind, text }: Message): string {
  return kind === 'beat' && text === '' ? 'heartbeat' : text
}

function titleOf(message: Message): string {
  return `${message.from} → ${message.to}: ${textOf(message)}`
}

/** The message that the student has opened. It floats above the page, so that its buttons are always on screen. */
export function MessageInspector(props: FreePlayProps & { readonly message: Message }): JSX.Element {
  const { session, player, change, message } = props
  const { record, at } = player
  const { from, to, number, sent, fields = {} } = message

  // The panel takes the keyboard focus when it opens, and gives it back when it closes. After each move, the run is
  // simulated again, which creates a new object for the same message. That must not move the focus, so the effect
  // depends on the fields that identify the message, and not on the object.
  const panel = useRef<HTMLElement>(null)
  useEffect(() => {
    const opener = document.activeElement
    panel.current?.focus({ preventScroll: true })
    return () => {
      if (opener instanceof HTMLElement) opener.focus({ preventScroll: true })
    }
  }, [from, to, number, sent])

  return (
    <section ref={panel} class="opened-message" aria-label="Message" tabIndex={-1}>
      <h2>{titleOf(message)}</h2>
      <p role="status">
        Sent at {momentText(record, sent)}, {fateText(record, message, at)}
      </p>
      <FieldList fields={fields} />
      <div class="buttons">
        {isEditable(record) && <MessageActions {...props} />}
        <button type="button" class="button" onClick={() => change(() => void (session.opened = undefined))}>
          Close
        </button>
      </div>
    </section>
  )
}

/** Says what has become of a message by the moment `at`. */
function fateText(record: Recorded, { arrives, isMissed }: Message, at: number): string {
  if (arrives === undefined) return 'lost'

  // A missed message found its receiver down. It was due at that time, but never arrived.
  const hasArrived = arrives <= at && !isMissed
  return `${hasArrived ? 'arrived' : 'due'} at ${momentText(record, arrives)}`
}

/** A message can be dropped or delayed only while it is in flight. At other moments, a button leads to its flight. */
function MessageActions(props: FreePlayProps & { readonly message: Message }): JSX.Element | null {
  const { player, change, message } = props
  const { sent, arrives } = message
  // The message is lost already.
  if (arrives === undefined) return null

  const isInFlight = sent <= player.at && player.at < arrives
  return isInFlight ? (
    <>
      <EditButton {...props} edit={drop(player, message)} label="Drop" />
      <EditButton {...props} edit={delay(player, message)} label="Delay" />
    </>
  ) : (
    <button type="button" class="button" onClick={() => change(() => player.goTo((sent + arrives) / 2))}>
      Show it in flight
    </button>
  )
}

function FieldList({ fields }: { readonly fields: Fields }): JSX.Element {
  return (
    <dl class="fields">
      {Object.entries(fields).map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          <dd>{value === '' ? 'none' : String(value)}</dd>
        </div>
      ))}
    </dl>
  )
}
