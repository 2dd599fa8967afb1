import type { NodeId } from 'synod/internal/core'
import { isInMinority } from '../recording/faults.ts'
import type { Look } from '../recording/lens.ts'
import { firstAfter, timeOf } from '../recording/sorted.ts'
import { hueNameOf } from './hues.ts'
import type { LanesCanvas } from './lanes-canvas.ts'
import type { LanesGeometry } from './lanes-geometry.ts'
import { statusText } from './status-text.ts'

// In the timeline of free play, time runs to the right, and each member has a horizontal lane. Bare numbers are pixels.

/** Paints the members' lanes of one frame. The style of a lane's line shows the member's role at each time. */
export class MemberPainter {
  private readonly canvas: LanesCanvas
  /** Converts times and members to pixels. `from` and `to` are the times at the timeline's left and right edges. */
  private readonly lanes: LanesGeometry

  constructor(canvas: LanesCanvas, lanes: LanesGeometry) {
    this.canvas = canvas
    this.lanes = lanes
  }

  /** Draws a grey band while a member is cut off from a majority, or frozen. */
  drawOutages(id: NodeId): void {
    const { cuts, members, plan } = this.lanes.view.record

    // Each element of `cuts` has the links that are cut from its time until that of the next element.
    for (const [i, { at, links }] of cuts.entries()) {
      const end = cuts[i + 1]?.at ?? Infinity
      if (isInMinority(members, links, id)) this.drawBand(id, at, end, 'cut off')
    }

    // The plan lists the faults that the simulator injects. A `stall` freezes a member for the duration `for`.
    for (const fault of plan?.faults ?? [])
      if (fault.type === 'stall' && fault.node === id) this.drawBand(id, fault.at, fault.at + fault.for, 'frozen')
  }

  private drawBand(id: NodeId, from: number, to: number, name: string): void {
    const { lanes } = this
    const { pen, colors } = this.canvas
    if (from > lanes.to || to < lanes.from) return

    const { laneHeight } = lanes.view
    const left = Math.max(0, lanes.x(from))
    const right = lanes.x(Math.min(to, lanes.to))
    const top = lanes.y(id) - laneHeight / 2

    pen.fillStyle = colors.quiet
    pen.fillRect(left, top + 2, right - left, laneHeight - 4)
    this.canvas.write(name, left + 8, top + 17, { color: colors.soft, widthMax: right - left })
  }

  /**
   * Draws a member's lane as a series of stretches, one for each role that the member has had. The run has recorded a
   * sample for each change of the member's look (its visible state). The look is undefined while the member is down.
   */
  drawLane(id: NodeId): void {
    const samples = this.lanes.view.record.samples(id)

    // Begin with the sample that is in effect at the left edge.
    const firstVisibleIndex = firstAfter(samples, this.lanes.from, timeOf)
    let stretchStart = samples[Math.max(0, firstVisibleIndex - 1)]
    if (stretchStart === undefined) return

    const laterSamples = samples.slice(firstAfter(samples, stretchStart.at, timeOf))
    for (const sample of laterSamples) {
      if (stretchKeyOf(sample.look) === stretchKeyOf(stretchStart.look)) continue

      this.drawStretch(id, stretchStart.look, stretchStart.at, sample.at)
      const isPastRightEdge = sample.at > this.lanes.to
      if (isPastRightEdge) return
      stretchStart = sample
    }

    this.drawStretch(id, stretchStart.look, stretchStart.at, this.lanes.to)
  }

  private drawStretch(id: NodeId, look: Look | undefined, from: number, to: number): void {
    const { pen, colors } = this.canvas
    const left = Math.max(0, this.lanes.x(from))
    const right = this.lanes.x(to)
    const y = this.lanes.y(id)

    // A leader that proposes a value has that value's color, and any other leader is blue (`gives`). A member that
    // `asks` is a candidate.
    const value = look?.value ?? ''
    const styles = {
      leads: { color: colors[value === '' ? 'gives' : hueNameOf(value)], width: 5, dash: [] },
      asks: { color: colors.asks, width: 3, dash: [5, 3] },
      follows: { color: colors.edge, width: 1.25, dash: [] },
      down: { color: colors.edge, width: 1, dash: [1, 5] },
    }

    const { color, width, dash } = styles[look?.role ?? 'down']
    pen.setLineDash(dash)
    this.canvas.drawLine(color, width, [left, y], [right, y])
    pen.setLineDash([])

    if (look === undefined) {
      const status = statusText(this.lanes.view.record, id, from)
      this.canvas.write(status, left + 8, y + 18, { color: colors.soft, widthMax: right - left })
    }
  }
}

/** A lane begins a new stretch when this key changes: with a new role, or with a new term unless the member follows. */
function stretchKeyOf(look: Look | undefined): string {
  if (look === undefined) return 'down'

  const { role, number: term } = look
  return role === 'follows' ? role : role + term
}
