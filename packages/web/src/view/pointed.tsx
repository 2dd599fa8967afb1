import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Message } from '../recording/message.ts'
import type { LanesGeometry, Point } from './lanes-geometry.ts'
import { transitText } from './moment-text.ts'

interface PointedProps {
  readonly lanes: LanesGeometry
  readonly goTo: (time: number) => void
  readonly children: ComponentChildren
}

/** Makes the timeline interactive: a click goes to that moment, and hovering describes a message. */
export function Pointed({ lanes, goTo, children }: PointedProps): JSX.Element {
  const [pointer, setPointer] = useState<Point>()
  const message = pointer === undefined ? undefined : lanes.messageAt(pointer)
  return (
    <div
      class="canvas"
      onClick={({ offsetX }) => goTo(lanes.timeAt(offsetX))}
      onPointerMove={({ offsetX, offsetY }) => setPointer([offsetX, offsetY])}
      onPointerLeave={() => setPointer(undefined)}
    >
      {children}
      {pointer !== undefined && message !== undefined && <Hint message={message} at={pointer} lanes={lanes} />}
    </div>
  )
}

function Hint({
  message,
  at: [x, y],
  lanes: { view },
}: {
  readonly message: Message
  readonly at: Point
  readonly lanes: LanesGeometry
}): JSX.Element {
  const { width, record } = view
  const { from, to, text } = message
  // Keep the tooltip within the timeline.
  const side = x > width / 2 ? { right: width - x + 12 } : { left: x + 12 }
  return (
    <p class="hint" aria-hidden="true" style={{ top: y + 12, ...side }}>
      <b>{from === to ? from : `${from} → ${to}`}</b> {text === '' ? 'heartbeat' : text}
      <small>{transitText(record, message)}</small>
    </p>
  )
}
