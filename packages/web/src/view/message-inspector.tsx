import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { isWorthShowing, type Message } from '../recording/message.ts'
import { inFlight, type Recorded } from '../recording/recording.ts'
import { delay, drop } from '../session/moves.ts'
import type { FreePlayProps } from './change.ts'
import { EditButton } from './edit-button.tsx'
import { FieldList, isEditable } from './inspector.tsx'
import { momentText } from './moment-text.ts'

// The panels of free play that list the messages in flight and show one of them, with the buttons that drop or delay it.
//
// All panels get the same three props. `player` holds the recorded run (`record`) and the moment that is shown (`at`).
// `session` holds the opened message. `change` runs an action and redraws the page.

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
      translate={false}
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
          <var translate={false}>{text}</var> ({items.length} messages)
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
      <h2 translate={false}>{titleOf(message)}</h2>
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
