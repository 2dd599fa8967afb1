// The panels of free play that show a member's state and the messages in flight, with the buttons that act on them.
// `record` is the run, `at` is the moment that is shown, and a look is a member's visible state. `change` runs an
// action and redraws the page.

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

/** Selects a member, and offers the actions on it. */
export function MemberActions(props: FreePlayProps): JSX.Element {
  const { session, player, change } = props
  const { record } = player
  const id = session.selected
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
      {record.plan !== undefined && session.origin.solution === undefined && (
        <div class="buttons">
          {actions.map((action) => {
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

/** The selected member's state. */
export function MemberInspector({ session: { selected: id }, player: { record, at } }: FreePlayProps): JSX.Element {
  const look = lastLookAt(record, id, at)
  return (
    <section class="inspector">
      <h2>{[`Member ${id}`, statusText(record, id, at)].filter((part) => part !== '').join(': ')}</h2>
      {look !== undefined && <FieldList fields={look.fields ?? cellFields(record, look)} />}
    </section>
  )
}

/** For a look without named `fields`: its row of the protocol's table, with the columns' names or numbers. */
function cellFields({ lens: { table }, members }: Recorded, { cells, firstCell }: Look): Fields {
  const names = table.columns === 'members' ? members : table.columns
  return Object.fromEntries(
    cells.flatMap((cell, i) => (cell === undefined ? [] : [[names?.[i] ?? firstCell + i + 1, cell.text]])),
  )
}

/** A longer list of messages is grouped by their text. */
const listedMax = 8

/** The messages in flight. They change too fast to read while the run plays. */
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

  return (
    <section class="inspector">
      <h2>Messages in flight</h2>
      {messages.length === 0 && <p>{isPlaying ? 'Pause to inspect them.' : 'None at this moment.'}</p>}
      {messages.length > listedMax ? [...new Set(messages.map(textOf))].map(renderGroup) : messages.map(renderMessage)}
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
  const { from, to, number, sent, arrives, fields = {} } = message

  // The panel takes the focus when it opens, and gives it back when it closes.
  const panel = useRef<HTMLElement>(null)
  useEffect(() => {
    const opener = document.activeElement
    panel.current?.focus({ preventScroll: true })
    return () => {
      if (opener instanceof HTMLElement) opener.focus({ preventScroll: true })
    }
    // A replay records the same message anew, which must not move the focus.
  }, [from, to, number, sent])

  let fate = 'lost'
  if (arrives !== undefined) {
    // A message whose receiver went down was due at that time, but never arrived.
    const isPending = arrives > at || message.isMissed
    fate = `${isPending ? 'due' : 'arrived'} at ${momentText(record, arrives)}`
  }

  return (
    <section ref={panel} class="opened-message" aria-label="Message" tabIndex={-1}>
      <h2>{titleOf(message)}</h2>
      <p role="status">
        Sent at {momentText(record, sent)}, {fate}
      </p>
      <FieldList fields={fields} />
      <div class="buttons">
        {record.plan !== undefined &&
          arrives !== undefined &&
          (sent <= at && at < arrives ? (
            <>
              <EditButton {...props} edit={drop(player, message)} label="Drop" />
              <EditButton {...props} edit={delay(player, message)} label="Delay" />
            </>
          ) : (
            <button type="button" class="button" onClick={() => change(() => player.goTo((sent + arrives) / 2))}>
              Show it in flight
            </button>
          ))}
        <button type="button" class="button" onClick={() => change(() => void (session.opened = undefined))}>
          Close
        </button>
      </div>
    </section>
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
