import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Message } from '../recording/message.ts'
import type { LanesGeometry, Point } from './lanes-geometry.ts'
import { transitText } from './moment-text.ts'

// Handles the pointer on the timeline of free play. `lanes` converts the pointer's position to a time or a message.

interface PointerAreaProps {
  readonly goTo: (time: number) => void
  readonly selectMessage?: ((message: Message) => void) | undefined
  readonly lanes: LanesGeometry
  readonly children: ComponentChildren
}

/** A click on the timeline goes to that moment and selects the message there. Hovering describes a message. */
export function PointerArea({ lanes, goTo, selectMessage, children }: PointerAreaProps): JSX.Element {
  const [pointer, setPointer] = useState<Point>()
  const message = pointer === undefined ? undefined : lanes.messageAt(pointer)

  return (
    <div
      class="canvas"
      onClick={({ offsetX, offsetY }) => {
        const clicked = lanes.messageAt([offsetX, offsetY])
        goTo(lanes.timeAt(offsetX))
        if (clicked !== undefined) selectMessage?.(clicked)
      }}
      onPointerMove={({ offsetX, offsetY }) => setPointer([offsetX, offsetY])}
      onPointerLeave={() => setPointer(undefined)}
    >
      {children}
      {pointer !== undefined && message !== undefined && <Tooltip message={message} pointer={pointer} lanes={lanes} />}
    </div>
  )
}

interface TooltipProps {
  readonly message: Message
  readonly pointer: Point
  readonly lanes: LanesGeometry
}

/** Describes the message under the pointer. */
function Tooltip({ message, pointer: [x, y], lanes }: TooltipProps): JSX.Element {
  const { width, record } = lanes.view
  const { from, to, text } = message

  // The tooltip opens toward the middle, so that it stays within the timeline.
  const side = x > width / 2 ? { right: width - x + 12 } : { left: x + 12 }
  return (
    <p class="hint" aria-hidden="true" style={{ top: y + 12, ...side }}>
      <b translate={false}>{from === to ? from : `${from} → ${to}`}</b>{' '}
      <var translate={false}>{text === '' ? 'heartbeat' : text}</var>
      <small>{transitText(record, message)}</small>
    </p>
  )
}
