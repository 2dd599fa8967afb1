import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import { Lane, namesWidth } from '../lanes/lanes.tsx'
import type { Progress } from './bands.ts'
import type { Band } from './phase-bands.ts'
import { clientAt, ClientLane } from './client.tsx'
import type { PictureProps } from '../picture.ts'
import { clientY, Messages } from './band-messages.tsx'

// The diagram in the playground's PBFT picture. It shows the messages for one sequence number, with a line (a lane) for
// each replica and a column (a band) for each phase. All sizes are in pixels. `part(...names)` names an element, and
// returns a CSS class if a lesson highlights it.

/** The height of the diagram's top, which has the titles and the client's line. */
export const headHeight = 84

/** A column of the diagram needs this width for its title to fit on one line. */
const bandWidthMin = 96
/** The column for the replies has no labels, so it gets only this fraction of the others' width. */
const replyShare = 0.75
/** A column's background leaves this gap at its left, right and bottom. */
const bandInset = 2
/** The background begins below the row that names the views. */
const bandTop = 18

/** Of the inherited props, `record` is the recorded run, and `at` is the moment shown. */
interface DiagramProps extends PictureProps {
  /** The sequence number that is shown, and the bands of its messages so far. */
  readonly progress: Progress
  readonly laneHeight: number
}

export function Diagram(props: DiagramProps): JSX.Element {
  const { record, at, width, part, progress, laneHeight } = props
  // The columns take the width to the right of the replicas' names.
  const space = width - namesWidth - 2

  const bands = bandsThatFit(progress, space, props.isPhone === true)

  // One more column follows the bands, for the replies to the client.
  const columns = [...bands, { phase: 'reply', view: currentViewOf(progress) }]
  const bandWidth = space / (bands.length + replyShare)
  const spanOf = (phase: string): number => (phase === 'reply' ? replyShare : 1) * bandWidth
  // In a narrow column, a title such as "pre-prepare" is broken after its hyphen.
  const titleLines = (phase: string): string[] => (bandWidth < bandWidthMin ? phase.split(/(?<=-)/) : [phase])
  // Each view is named once, above its first column.
  const beginsView = (view: number, column: number): boolean => view !== bands[column - 1]?.view

  // Wide columns get a larger font.
  const isRoomy = bandWidth > 130
  const height = headHeight + record.members.length * laneHeight
  const yOf = (id: NodeId): number => headHeight + (record.members.indexOf(id) + 0.5) * laneHeight
  const label = `Messages for sequence number ${progress.sequence}, by phase`

  return (
    <svg class={`lane-diagram ${isRoomy ? 'roomy' : ''}`} width={width} height={height} role="img" aria-label={label}>
      {columns.map(({ phase, view }, i) => (
        <g class={phase} transform={`translate(${namesWidth + i * bandWidth} 0)`}>
          <rect
            class={`band ${part('band', phase, `view-${view}`)}`}
            x={bandInset}
            y={bandTop}
            width={spanOf(phase) - 2 * bandInset}
            height={height - bandTop - bandInset}
            rx={6}
          />
          {beginsView(view, i) && (
            <text class="view-title" x={4} y={7}>
              View {view}
            </text>
          )}
          {titleLines(phase).map((line, row, lines) => (
            <text class="band-title" x={spanOf(phase) / 2} y={titleY(row, lines.length)}>
              {line}
            </text>
          ))}
        </g>
      ))}
      {record.members.map((id) => (
        <Lane {...props} id={id} y={yOf(id)} end={width - 4} />
      ))}
      {bands.map((band, i) => (
        <Messages {...props} band={band} left={namesWidth + i * bandWidth} width={bandWidth} yOf={yOf} />
      ))}
      <ClientLane
        {...props}
        client={clientAt(record, at, progress)}
        y={clientY}
        left={namesWidth + bands.length * bandWidth}
        right={width - 6}
        yOf={yOf}
        isRoomy={isRoomy}
      />
    </svg>
  )
}

/** The position of one line of a column's title. The first line moves up by about half a line for each further one. */
function titleY(row: number, lineCount: number): number {
  const singleLineY = 37
  const lineHeight = 13
  const firstLineY = singleLineY - 7 * (lineCount - 1)
  return firstLineY + lineHeight * row
}

function currentViewOf({ bands }: Progress): number {
  return bands.at(-1)?.view ?? 0
}

/**
 * After a view change, there are bands for two views. Those of the previous view are shown only if all bands fit into
 * the width `space`. A phone never shows more than the last four bands.
 */
function bandsThatFit(progress: Progress, space: number, isPhone: boolean): readonly Band[] {
  const allBandsFit = (progress.bands.length + replyShare) * bandWidthMin <= space
  const currentView = currentViewOf(progress)
  const fittingBands = progress.bands.filter(({ view }) => allBandsFit || view === currentView)
  return isPhone ? fittingBands.slice(-4) : fittingBands
}
