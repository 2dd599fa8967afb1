import type { JSX } from 'preact'
import type { Look } from '../recording/lens.ts'
import { isWorthShowing, type Fields, type Message } from '../recording/message.ts'
import { inFlight, lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import { act, actions, delay, drop } from '../session/actions.ts'
import type { FreePlayProps } from './change.ts'
import { statusText } from './status-text.ts'

/** The selected member's state, and the actions on it. */
export function MemberInspector({ session, player, change }: FreePlayProps): JSX.Element {
  const { record, at } = player
  const id = session.selected
  const look = lastLookAt(record, id, at)
  return (
    <>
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
        {record.plan !== undefined && (
          <div class="buttons">
            {actions.map((action) => {
              const label = action.label(player, id)
              return (
                label !== undefined && (
                  <button
                    key={action.name}
                    type="button"
                    class="button"
                    title={`${label} ${id} (${action.key})`}
                    onClick={() => change(() => act(session, action, id))}
                  >
                    {label}
                  </button>
                )
              )
            })}
            <button
              type="button"
              class="button"
              disabled={!session.canUndo}
              onClick={() => change(() => session.undo())}
            >
              Undo
            </button>
          </div>
        )}
      </section>
      <section class="inspector">
        <h2>{[`Member ${id}`, statusText(lookAt(record, id, at))].filter((part) => part !== '').join(': ')}</h2>
        {look !== undefined && <FieldList fields={look.fields ?? cellFields(record, look)} />}
      </section>
    </>
  )
}

/** For a lens without `fields`: the member's row of the table. */
function cellFields({ lens: { table }, members }: Recorded, { cells, firstCell }: Look): Fields {
  const names = table.columns === 'members' ? members : table.columns
  return Object.fromEntries(
    cells.flatMap((cell, i) => (cell === undefined ? [] : [[names?.[i] ?? firstCell + i + 1, cell.text]])),
  )
}

/** A longer list of messages is grouped by their text. */
const listedMax = 8

/** The messages in flight. They change too fast to read while the run plays. */
export function MessageInspector(props: FreePlayProps): JSX.Element {
  const { record, at, isPlaying } = props.player
  const messages = isPlaying ? [] : inFlight(record, at).filter(isWorthShowing)
  const item = (message: Message, i: number): JSX.Element => (
    <MessageItem {...props} key={`${message.from} ${message.to} ${message.number ?? i}`} message={message} />
  )
  const group = (text: string): JSX.Element | JSX.Element[] => {
    const items = messages.filter((message) => textOf(message) === text).map(item)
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
      {messages.length > listedMax ? [...new Set(messages.map(textOf))].map(group) : messages.map(item)}
    </section>
  )
}

function textOf({ kind, text }: Message): string {
  return kind === 'beat' && text === '' ? 'heartbeat' : text
}

function MessageItem({ session, player, change, message }: FreePlayProps & { readonly message: Message }): JSX.Element {
  const { from, to, fields = {} } = message
  return (
    <details>
      <summary>
        {from} → {to}: {textOf(message)}
      </summary>
      <FieldList fields={fields} />
      {player.record.plan !== undefined && (
        <div class="buttons">
          <button type="button" class="button" onClick={() => change(() => drop(session, message))}>
            Drop
          </button>
          <button type="button" class="button" onClick={() => change(() => delay(session, message))}>
            Delay
          </button>
        </div>
      )}
    </details>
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
