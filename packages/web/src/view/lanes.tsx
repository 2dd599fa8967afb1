import type { JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { isFrozen } from '../recording/faults.ts'
import type { Message } from '../recording/message.ts'
import { lookAt } from '../recording/recording.ts'
import type { Player } from '../session/player.ts'
import { hueOf } from './hues.ts'
import { axisHeight, clientsHeight, LanesGeometry } from './lanes-geometry.ts'
import { colorNames, type Colors } from './lanes-canvas.ts'
import { LanesPainter } from './lanes-painter.ts'
import { PointerArea } from './lanes-pointer.tsx'
import { statusText } from './status-text.ts'

const laneHeight = 44

/** A canvas cannot use CSS variables. This reads their values, and again when the light or dark theme changes. */
function useColors(): Colors | undefined {
  const [colors, setColors] = useState<Colors>()
  useLayoutEffect(() => {
    const read = (): void => {
      const style = getComputedStyle(document.documentElement)
      setColors(Object.fromEntries(colorNames.map((name) => [name, style.getPropertyValue(`--${name}`)])) as Colors)
    }
    read()

    const dark = matchMedia('(prefers-color-scheme: dark)')
    dark.addEventListener('change', read)
    return () => dark.removeEventListener('change', read)
  }, [])
  return colors
}

interface LanesProps {
  /** Holds the recorded run (`record`), the moment that is shown (`at`), and the zoom level (`scale`). */
  readonly player: Player
  readonly goTo: (time: number) => void
  readonly zoom: (steps: number) => void
  readonly selectMessage?: ((message: Message) => void) | undefined
}

/**
 * The timeline of free play. It is a diagram on a canvas, in which time runs to the right and each member has a
 * horizontal lane. The members' names stand at its left. Both are hidden from screen readers, which get the same
 * information from the page's list of events and its table.
 */
export function Lanes({ player, goTo, zoom, selectMessage }: LanesProps): JSX.Element {
  const { record, at, scale } = player
  const { members } = record
  const canvas = useRef<HTMLCanvasElement>(null)
  const [width, setWidth] = useState(0)
  const colors = useColors()
  const lanes = new LanesGeometry({ record, at, scale, width, laneHeight })

  // Track the available width.
  useLayoutEffect(() => {
    const holder = canvas.current?.parentElement
    if (holder === null || holder === undefined) return undefined

    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry?.contentRect.width ?? 0)))
    observer.observe(holder)
    return () => observer.disconnect()
  }, [])

  // Paint after every render.
  useLayoutEffect(() => {
    const pen = canvas.current?.getContext('2d', { alpha: false })
    if (pen === null || pen === undefined || colors === undefined || width === 0) return

    resizeCanvas(pen.canvas, width, lanes.bottom + axisHeight)
    pen.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0)
    new LanesPainter(pen, lanes, colors).draw()
  })

  return (
    <div class="lanes">
      <div class="names" aria-hidden="true">
        <div class="clients" style={{ height: clientsHeight }}>
          clients
        </div>
        {members.map((id) => (
          <LaneName key={id} player={player} id={id} />
        ))}
        <div class="zoom" style={{ height: axisHeight }}>
          <button type="button" tabIndex={-1} title="Show more time (−)" onClick={() => zoom(-1)}>
            −
          </button>
          <button type="button" tabIndex={-1} title="Show less time (+)" onClick={() => zoom(1)}>
            +
          </button>
        </div>
      </div>
      <PointerArea lanes={lanes} goTo={goTo} selectMessage={selectMessage}>
        <canvas ref={canvas} aria-hidden="true" />
      </PointerArea>
    </div>
  )
}

/** The label at the left of a lane: the member's name, its term or round, and its role. */
function LaneName({ player: { record, at }, id }: { readonly player: Player; readonly id: string }): JSX.Element {
  // A look is a member's visible state. It is undefined while the member is down.
  const look = lookAt(record, id, at)
  const status = isFrozen(record.plan, id, at) ? 'frozen' : (look?.words ?? statusText(record, id, at))

  // The style sheet draws a leader in the color `--gives`. If the member proposes a value, use that value's color.
  const value = look?.value ?? ''
  const style = { height: laneHeight, ...(value !== '' && { '--gives': hueOf(value) }) }

  return (
    <div class={`name ${look?.role ?? 'down'}`} style={style}>
      <div>
        <b translate={false}>{id}</b> {look?.number}
      </div>
      <span>{status}</span>
    </div>
  )
}

/** Gives the canvas one pixel for each physical pixel, so that it is sharp. `width` and `height` are in CSS pixels. */
function resizeCanvas(canvas: HTMLCanvasElement, width: number, height: number): void {
  const physicalWidth = Math.round(width * devicePixelRatio)
  const physicalHeight = Math.round(height * devicePixelRatio)
  if (canvas.width === physicalWidth && canvas.height === physicalHeight) return

  canvas.width = physicalWidth
  canvas.height = physicalHeight
  canvas.style.height = `${height}px`
}
