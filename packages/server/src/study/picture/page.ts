/**
 * The script of the interactive timeline that `synod check --html` writes. Its text is pasted into the page, so it must
 * be a single file that imports only types. It reads its input from JSON that is embedded in the page. Text from a
 * history is always inserted as text nodes, never as markup.
 *
 * A history lists the operations ("calls") that clients made. It is linearizable if the calls can be put in one valid
 * order. The history is divided into partitions that are checked separately, such as one for each key. If the check
 * fails, one call has the mark `blocked`, because it cannot be placed in any order, and the calls that prove this have
 * the mark `window`.
 *
 * The timeline gives each client a horizontal lane, and draws each call as a box from its start to its end. When the
 * user points at a box, a line (the "route") shows the longest partial linearization that contains the call: a valid
 * order of some of the calls. A click pins the call, so that its route stays while the pointer moves on.
 *
 * There are three main parts. `layOutCalls` computes where the boxes go, `Chart` draws them and handles the user's
 * input, and `CallDetails` shows the route and the panel for one call. Throughout, a call's ID is its index
 * in `drawing.calls`.
 */
import type { Drawing, DrawnCall, Partial as PartialLinearization } from 'synod/internal/history'

/** One history of the page. */
export interface Picture {
  readonly heading: string
  /** The verdict as text. */
  readonly text: string
  /** The verdict as a code, such as `not-linearizable`. It is also used as a CSS class. */
  readonly outcome: string
  readonly drawing: Drawing
}

const laneHeight = 34
const boxHeight = 24
const marginLeft = 12
const marginRight = 12
/** How far the box of a call with an unknown outcome extends beyond a spare column after the last instant. */
const openEndOverhang = 24
/** A box fills only this share of its last column, which leaves a gap before the next box. */
const lastColumnShare = 0.7
/** A box that begins this close to the right edge of the view cannot be read. */
const readableWidthMin = 40
/** The position of a caption's baseline, from the top left corner of its box. */
const captionOffset = { x: 4, y: 16 }
/** The number of pixels to draw beyond each edge of the visible area. */
const overscan = 400
/** The width of a column in pixels, at each zoom level. */
const columnWidths = [6, 10, 16, 26, 42, 68]
const defaultZoom = 3
/** A history with more calls than this starts one zoom level lower, with narrower columns. */
const longHistoryCalls = 200

/** The symbols for a call's mark or outcome, so that color is not the only cue. */
const signs: Readonly<Record<string, string>> = { blocked: '✗', window: '!', unknown: '?', rejected: '∅' }

/** Where an operation is drawn. */
interface Box {
  /** The index in `drawing.calls`. */
  readonly call: number
  /** The row on the screen, from 0. Lanes without a call in the shown partition get no row. */
  readonly row: number
  readonly left: number
  readonly right: number
}

/** The columns of one instant, at which calls begin or end. */
interface InstantColumns {
  /** The x coordinate of the first column. */
  readonly left: number
  readonly count: number
}

/** For each instant and each lane, the IDs of the calls that begin or end there, in the order in which they began. */
type CallsByInstant = Map<number, Map<number, number[]>>

/** Where the calls of one partition are drawn. */
interface Layout {
  readonly boxes: readonly Box[]
  /** The lane that each row shows, as an index into `drawing.lanes`. */
  readonly lanes: readonly number[]
  readonly width: number
}

// Layout

/**
 * Computes the position of every box in a partition, or in all partitions if it is undefined.
 *
 * The horizontal axis is not to scale: it shows only the order of the instants at which calls begin or end. An instant
 * normally gets one column. But if one call of a client ends at the instant at which its next call begins, the two
 * boxes would overlap, so that instant gets a column for each of them. Here, that is the instant 5:
 *
 *     instant    1    5    5    90
 *     client a   [----]    [----]     a call from 1 to 5, and one from 5 to 90
 *     client b   [---------]          a call from 1 to 5
 */
function layOutCalls(drawing: Drawing, partition: string | undefined, columnWidth: number): Layout {
  const shownCalls = drawing.calls.flatMap((call, id) =>
    partition === undefined || call.partition === partition ? [id] : [],
  )
  const callsAt = callsByInstantAndLane(drawing, shownCalls)
  const { columnsAt, endOfColumns } = assignColumns(callsAt, columnWidth)

  // A call with an unknown outcome never ends, so its box extends beyond the last instant, up to here.
  const openEnd = endOfColumns + columnWidth + openEndOverhang

  const usedLanes = new Set(shownCalls.map((id) => callOf(drawing, id).lane))
  const lanes = [...usedLanes].toSorted((a, b) => compareLanes(drawing, a, b))
  const rowOfLane = new Map(lanes.map((lane, row) => [lane, row]))

  const boxes = shownCalls.map((id) => {
    const { from, to, lane } = callOf(drawing, id)

    // Returns the x coordinate of the column in which this call starts or ends. A lane's calls take an instant's columns
    // in order. If the last of them ends at the instant, it reaches across the spare columns, like client b's above.
    const columnLeft = (instant: number, edge: 'start' | 'end'): number => {
      const { left, count } = columnsAt.get(instant) ?? { left: marginLeft, count: 1 }
      const callsInLane = callsAt.get(instant)?.get(lane) ?? []
      const isLastToEnd = edge === 'end' && callsInLane.at(-1) === id
      const column = isLastToEnd ? count - 1 : callsInLane.indexOf(id)
      return left + columnWidth * column
    }

    const left = columnLeft(from, 'start')
    const right = to === undefined ? openEnd : columnLeft(to, 'end') + columnWidth * lastColumnShare
    return { call: id, row: rowOfLane.get(lane) ?? 0, left, right }
  })

  return { boxes, lanes, width: openEnd + marginRight }
}

function callsByInstantAndLane(drawing: Drawing, calls: readonly number[]): CallsByInstant {
  const byInstant: CallsByInstant = new Map()
  for (const id of calls.toSorted((a, b) => callOf(drawing, a).from - callOf(drawing, b).from || a - b)) {
    const { from, to, lane } = callOf(drawing, id)
    // The set lists a call only once if it has no end, or ends at the instant at which it begins.
    for (const instant of new Set([from, to ?? from])) {
      const byLane = byInstant.get(instant) ?? new Map<number, number[]>()
      byLane.set(lane, [...(byLane.get(lane) ?? []), id])
      byInstant.set(instant, byLane)
    }
  }
  return byInstant
}

/** From left to right, gives each instant as many columns as its busiest lane needs. */
function assignColumns(
  callsAt: CallsByInstant,
  columnWidth: number,
): { columnsAt: Map<number, InstantColumns>; endOfColumns: number } {
  const columnsAt = new Map<number, InstantColumns>()
  let left = marginLeft
  for (const [instant, callsByLane] of [...callsAt].toSorted(([a], [b]) => a - b)) {
    const count = Math.max(...[...callsByLane.values()].map(({ length }) => length))
    columnsAt.set(instant, { left, count })
    left += columnWidth * count
  }
  return { columnsAt, endOfColumns: left }
}

/** Orders two lanes by their clients' names if both are numbers, and otherwise by the clients' first operations. */
function compareLanes({ lanes }: Drawing, a: number, b: number): number {
  const difference = Number(lanes[a]) - Number(lanes[b])
  return Number.isNaN(difference) ? a - b : difference
}

/**
 * The call to which a key moves the focus, or undefined for any other key. Left and right follow the time in one lane.
 * Up and down go to the nearest operation of the next lane.
 */
function focusTargetOf(boxes: readonly Box[], key: string, current: number): number | undefined {
  const focusedBox = boxes.find(({ call }) => call === current)
  if (focusedBox === undefined) return undefined

  const boxesInRow = (row: number): Box[] => boxes.filter((box) => box.row === row)
  const sameRow = boxesInRow(focusedBox.row)
  const position = sameRow.indexOf(focusedBox)

  // At the edge of the chart, the focus stays where it is.
  switch (key) {
    case 'ArrowLeft':
      return (sameRow[position - 1] ?? focusedBox).call
    case 'ArrowRight':
      return (sameRow[position + 1] ?? focusedBox).call
    case 'Home':
      return (sameRow[0] ?? focusedBox).call
    case 'End':
      return (sameRow.at(-1) ?? focusedBox).call
    case 'ArrowUp':
    case 'ArrowDown': {
      const nextRow = boxesInRow(focusedBox.row + (key === 'ArrowUp' ? -1 : 1))
      const distance = (box: Box): number => Math.abs(box.left - focusedBox.left)
      const [nearest] = nextRow.toSorted((a, b) => distance(a) - distance(b))
      return (nearest ?? focusedBox).call
    }
    default:
      return undefined
  }
}

// The chart

/** One history. The chart draws the boxes in view, and handles scrolling, zooming, the pointer and the keyboard. */
class Chart {
  private readonly drawing: Drawing
  private readonly scroller: HTMLElement
  private readonly clientNames: HTMLElement
  private readonly svg: SVGSVGElement
  private readonly backdrop: SVGGElement
  private readonly boxLayer: SVGGElement
  private readonly details: CallDetails
  /** The boxes that are currently drawn, by call. */
  private readonly drawnBoxes = new Map<number, SVGGElement>()
  /** The position of every call in the shown partition, whether it is in view or not. */
  private boxes: readonly Box[] = []
  /** The partition that is shown, or undefined for all of them. */
  private partition: string | undefined
  /** An index into `columnWidths`. */
  private zoom: number
  /** The call with the keyboard focus. */
  private focusedCall: number | undefined
  /** The call whose details stay on display while the pointer moves. */
  private pinnedCall: number | undefined

  constructor(section: HTMLElement, drawing: Drawing) {
    this.drawing = drawing
    this.zoom = drawing.calls.length > longHistoryCalls ? defaultZoom - 1 : defaultZoom

    this.scroller = appendElement(section, 'div', 'chart')
    this.clientNames = appendElement(this.scroller, 'div', 'names')
    this.svg = appendSvg(this.scroller, 'svg')
    this.svg.setAttribute('role', 'group')
    this.svg.setAttribute('aria-label', 'Operations, one lane per client. Arrow keys move, Enter pins, Escape unpins.')

    this.backdrop = appendSvg(this.svg, 'g')
    this.boxLayer = appendSvg(this.svg, 'g')
    this.details = new CallDetails(section, this.svg, drawing)

    this.scroller.addEventListener('scroll', () => requestAnimationFrame(() => this.drawVisibleBoxes()))
    this.svg.addEventListener('keydown', (event) => this.onKey(event))
    new ResizeObserver(() => this.drawVisibleBoxes()).observe(this.scroller)
  }

  /** Lays out one partition, or all of them. */
  show(partition: string | undefined): void {
    this.partition = partition
    this.pinnedCall = undefined
    this.layOut()

    const blocked = this.boxes.find(({ call }) => callOf(this.drawing, call).mark === 'blocked')
    this.focusedCall = (blocked ?? this.boxes[0])?.call
    this.showDetails(blocked?.call)

    if (blocked !== undefined) {
      this.scroller.scrollLeft = blocked.left - this.visibleWidth / 2
      this.scroller.scrollTop = centerYOf(blocked.row) - this.scroller.clientHeight / 2
    }
    this.drawVisibleBoxes()
  }

  /** Scrolls the focused operation to where nothing covers it. */
  reveal(): void {
    this.focusedElement?.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  }

  zoomBy(steps: number): void {
    this.zoom = Math.min(columnWidths.length - 1, Math.max(0, this.zoom + steps))

    // Keep the same part of the history in the middle of the view.
    const centerShare = (this.scroller.scrollLeft + this.visibleWidth / 2) / Math.max(1, this.width)
    this.layOut()
    this.scroller.scrollLeft = centerShare * this.width - this.visibleWidth / 2
    this.showDetails(this.pinnedCall)
    this.drawVisibleBoxes()
  }

  private get focusedElement(): SVGGElement | undefined {
    return this.focusedCall === undefined ? undefined : this.drawnBoxes.get(this.focusedCall)
  }

  /** The chart's visible width, excluding the client names. */
  private get visibleWidth(): number {
    return Math.max(40, this.scroller.clientWidth - this.clientNames.offsetWidth)
  }

  private get width(): number {
    return Number(this.svg.getAttribute('width'))
  }

  /** Positions the boxes for the current partition and zoom level. */
  private layOut(): void {
    const layout = layOutCalls(this.drawing, this.partition, columnWidths[this.zoom] ?? 16)
    this.boxes = layout.boxes
    this.drawLanes(layout)
  }

  /** Replaces everything that is drawn with empty lanes. `drawVisibleBoxes` then fills them. */
  private drawLanes({ lanes, width }: Layout): void {
    const height = Math.max(1, lanes.length) * laneHeight
    setAttributes(this.svg, { width: String(width), height: String(height) })

    this.clientNames.replaceChildren()
    this.backdrop.replaceChildren()
    for (const [row, lane] of lanes.entries()) {
      appendElement(this.clientNames, 'div', 'name').textContent = this.drawing.lanes[lane] ?? ''
      const line = { x1: '0', x2: String(width), y1: String(centerYOf(row)), y2: String(centerYOf(row)) }
      appendSvg(this.backdrop, 'line', { ...line, class: 'lane' })
    }

    for (const element of this.drawnBoxes.values()) element.remove()
    this.drawnBoxes.clear()

    // The client names stay fixed at the left edge. This padding keeps the browser from scrolling a box behind them.
    this.scroller.style.scrollPaddingLeft = `${this.clientNames.offsetWidth}px`
  }

  // Drawing the boxes

  /**
   * Creates the elements for the boxes in view, and removes the others, because a history may have ten thousand calls.
   * The focused box always keeps its element, or the keyboard focus would be lost.
   */
  private drawVisibleBoxes(): void {
    const from = this.scroller.scrollLeft - overscan
    const to = this.scroller.scrollLeft + this.visibleWidth + overscan
    for (const box of this.boxes) {
      const isVisible = (box.left <= to && box.right >= from) || box.call === this.focusedCall
      const element = this.drawnBoxes.get(box.call)
      if (isVisible && element === undefined) this.drawnBoxes.set(box.call, this.drawBox(box))
      else if (!isVisible && element !== undefined) {
        element.remove()
        this.drawnBoxes.delete(box.call)
      }
    }
  }

  private drawBox(box: Box): SVGGElement {
    const call = callOf(this.drawing, box.call)
    const group = appendSvg(this.boxLayer, 'g', {
      class: this.classOf(box.call),
      role: 'button',
      tabindex: box.call === this.focusedCall ? '0' : '-1',
      'aria-label': labelOf(call, this.drawing),
      'aria-pressed': String(box.call === this.pinnedCall),
    })

    appendOutlineAndCaption(group, box, call)

    group.addEventListener('pointerenter', () => {
      if (this.pinnedCall === undefined) this.showDetails(box.call)
    })
    group.addEventListener('pointerleave', () => {
      if (this.pinnedCall === undefined) this.showDetails(undefined)
    })
    group.addEventListener('click', () => this.togglePin(box.call))
    group.addEventListener('focus', () => {
      if (this.pinnedCall === undefined) this.showDetails(box.call)
    })
    return group
  }

  private classOf(id: number): string {
    const { outcome, mark = '' } = callOf(this.drawing, id)
    return `call ${outcome} ${mark}${this.details.highlightOf(id)}`
  }

  /** Shows the details of a call, or of none, and updates the highlights of the boxes to match. */
  private showDetails(id: number | undefined): void {
    this.details.show(id, this.boxes)
    for (const [call, element] of this.drawnBoxes) element.setAttribute('class', this.classOf(call))
  }

  // Pinning and the keyboard focus

  private togglePin(id: number): void {
    this.setPinned(this.pinnedCall === id ? undefined : id)
    this.focusCall(id)
    this.showDetails(id)
  }

  private setPinned(id: number | undefined): void {
    this.pinnedCall = id
    for (const [call, element] of this.drawnBoxes) element.setAttribute('aria-pressed', String(call === id))
  }

  private onKey(event: KeyboardEvent): void {
    const current = this.focusedCall
    if (current === undefined) return

    const target = focusTargetOf(this.boxes, event.key, current)
    if (target !== undefined) {
      this.focusCall(target)
    } else if (event.key === 'Enter' || event.key === ' ') {
      this.togglePin(current)
    } else if (event.key === 'Escape') {
      this.setPinned(undefined)
      this.showDetails(current)
    } else {
      return
    }

    event.preventDefault()
  }

  /** Gives a call the keyboard focus, and scrolls to it. */
  private focusCall(id: number): void {
    // Only the focused box can be reached with the Tab key.
    this.focusedElement?.setAttribute('tabindex', '-1')
    this.focusedCall = id

    const box = this.boxes.find(({ call }) => call === id)
    const { scrollLeft } = this.scroller
    const lastReadableLeft = scrollLeft + this.visibleWidth - readableWidthMin
    const isOutOfView = box !== undefined && (box.left < scrollLeft || box.left > lastReadableLeft)
    if (isOutOfView) this.scroller.scrollLeft = box.left - this.visibleWidth / 3

    this.drawVisibleBoxes()
    const element = this.drawnBoxes.get(id)
    element?.setAttribute('tabindex', '0')
    element?.focus({ preventScroll: true })
    this.reveal()
  }
}

/** The details of one call: a panel below the chart, and the route through the chart. */
class CallDetails {
  private readonly drawing: Drawing
  private readonly route: SVGGElement
  private readonly panel: HTMLElement
  private shownCall: number | undefined
  private callsOnRoute: ReadonlySet<number> = new Set()

  constructor(section: HTMLElement, svg: SVGSVGElement, drawing: Drawing) {
    this.drawing = drawing
    this.route = appendSvg(svg, 'g', { class: 'route', 'aria-hidden': 'true' })
    this.panel = appendElement(section, 'div', 'tip')
    this.panel.setAttribute('role', 'status')
  }

  /**
   * Shows the best partial linearization that contains a call, and the states around the call. With undefined, it shows
   * the instructions instead.
   */
  show(id: number | undefined, boxes: readonly Box[]): void {
    this.route.replaceChildren()
    this.panel.replaceChildren()
    const partial = id === undefined ? undefined : this.partialFor(callOf(this.drawing, id))

    this.shownCall = id
    this.callsOnRoute = new Set(partial?.order)

    if (id === undefined) {
      this.panel.textContent =
        'Point at an operation to see the best partial linearization through it; click or Enter pins it.'
      return
    }

    if (partial !== undefined) this.drawRoute(partial, boxes)
    this.fillPanel(id, partial)
  }

  /** The CSS classes that a call's box has because of the current details. Each begins with a space. */
  highlightOf(id: number): string {
    const routeClass = this.callsOnRoute.has(id) ? ' placed' : ''
    const shownClass = id === this.shownCall ? ' pointed' : ''
    return `${routeClass}${shownClass}`
  }

  /** Describes a call, and its place in the partial linearization that is drawn for it. */
  private fillPanel(id: number, partial: PartialLinearization | undefined): void {
    const call = callOf(this.drawing, id)
    const title = appendElement(this.panel, 'p', 'title')
    title.textContent = `${signOf(call) ?? ''} ${labelOf(call, this.drawing)}`.trim()

    const position = partial?.order.indexOf(id) ?? -1
    const list = appendElement(this.panel, 'dl')
    if (partial === undefined || position < 0) {
      const longest =
        partial === undefined
          ? 'none was found'
          : `the line shows the longest one in its partition, with ${partial.order.length} operations`
      appendDefinition(list, 'placed', `in no partial linearization: ${longest}`)
      return
    }

    appendDefinition(
      list,
      'placed',
      `${position + 1}. of ${partial.order.length} in the longest partial linearization that contains it`,
    )
    appendDefinition(list, 'before', this.stateText(partial, position))
    appendDefinition(list, 'after', this.stateText(partial, position + 1))
  }

  /** The longest partial linearization that contains the call, or else the longest one in its partition. */
  private partialFor(call: DrawnCall): PartialLinearization | undefined {
    if (call.partial !== undefined) return this.drawing.partials[call.partial]

    // A call's `partial` is an index into `drawing.partials`. Those of one partition are sorted with the longest first,
    // so the lowest index among the partition's calls is that of the longest.
    const candidates = this.drawing.calls.flatMap(({ partition, partial }) =>
      partition === call.partition && partial !== undefined ? [partial] : [],
    )
    return candidates.length === 0 ? undefined : this.drawing.partials[Math.min(...candidates)]
  }

  /** Describes the system's state after the first `position` calls of a partial linearization. */
  private stateText(partial: PartialLinearization, position: number): string {
    const stateIndex = partial.states[position]
    return stateIndex === undefined ? '' : (this.drawing.states[stateIndex] ?? '')
  }

  private drawRoute({ order }: PartialLinearization, boxes: readonly Box[]): void {
    const boxByCall = new Map(boxes.map((box) => [box.call, box]))

    // Each point lies to the right of the one before it, so that the line shows the order.
    let previousX = 0
    const points = order.flatMap((call, i) => {
      const box = boxByCall.get(call)
      if (box === undefined) return []

      const nearStartOfBox = Math.min(box.left + 6, box.right)
      const x = Math.max(previousX + 1, nearStartOfBox)
      previousX = x
      const nearBottomOfBox = centerYOf(box.row) + boxHeight / 2 - 2
      return [{ x, y: nearBottomOfBox, number: i + 1 }]
    })

    appendSvg(this.route, 'polyline', { points: points.map(({ x, y }) => `${x},${y}`).join(' ') })
    for (const { x, y, number } of points) {
      const circle = appendSvg(this.route, 'circle', { cx: String(x), cy: String(y), r: '3' })
      appendSvg(circle, 'title').textContent = String(number)
    }
  }
}

// The look of one call

function callOf({ calls }: Drawing, id: number): DrawnCall {
  const call = calls[id]
  if (call === undefined) throw new RangeError(`there is no operation ${id}`)
  return call
}

function appendOutlineAndCaption(group: SVGGElement, { row, left, right }: Box, call: DrawnCall): void {
  const top = centerYOf(row) - boxHeight / 2
  const bottom = top + boxHeight
  // If the call's outcome is unknown, the outline is not closed (Z), so the box stays open on the right.
  const closing = call.to === undefined ? '' : ' Z'
  appendSvg(group, 'path', { class: 'box', d: `M ${right} ${top} H ${left} V ${bottom} H ${right}${closing}` })

  const text = appendSvg(group, 'text', { x: String(left + captionOffset.x), y: String(top + captionOffset.y) })
  text.textContent = captionOf(call, right - left)
}

/** The symbol for a call's mark, or else for its outcome. A plain successful call has none. */
function signOf(call: DrawnCall): string | undefined {
  return signs[call.mark ?? call.outcome]
}

/** The text inside a box of this width in pixels. It is cut off if it does not fit. */
function captionOf(call: DrawnCall, width: number): string {
  const padding = 8
  const characterWidth = 7
  const fitting = Math.floor((width - padding) / characterWidth)

  const sign = signOf(call)
  const caption = sign === undefined ? call.text : `${sign} ${call.text}`
  if (caption.length <= fitting) return caption
  if (fitting < 1) return sign ?? ''

  return `${caption.slice(0, Math.max(1, fitting - 1))}…`
}

/** The full description of a call, for screen readers and for the panel. */
function labelOf(call: DrawnCall, { lanes }: Drawing): string {
  const until = call.to === undefined ? 'and its outcome is unknown' : `to ${call.to}`
  const markTexts = { blocked: ': cannot be placed', window: ': part of the proof' }
  const reason = call.reason === undefined ? '' : `, ${call.outcome}: ${call.reason}`
  const markText = call.mark === undefined ? '' : markTexts[call.mark]
  return `client ${lanes[call.lane] ?? ''}, ${call.text}, from ${call.from} ${until}${reason}${markText}`
}

function centerYOf(row: number): number {
  return row * laneHeight + laneHeight / 2
}

// Creating elements

function appendDefinition(list: HTMLElement, term: string, description: string): void {
  appendElement(list, 'dt').textContent = term
  appendElement(list, 'dd').textContent = description
}

function appendElement<Name extends keyof HTMLElementTagNameMap>(
  parent: HTMLElement,
  name: Name,
  className = '',
): HTMLElementTagNameMap[Name] {
  const element = document.createElement(name)
  if (className !== '') element.className = className
  parent.append(element)
  return element
}

function appendSvg<Name extends keyof SVGElementTagNameMap>(
  parent: Element,
  name: Name,
  attributes: Readonly<Record<string, string>> = {},
): SVGElementTagNameMap[Name] {
  const element = document.createElementNS('http://www.w3.org/2000/svg', name)
  setAttributes(element, attributes)
  parent.append(element)
  return element
}

function setAttributes(element: Element, attributes: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value)
}

// The page

/** Adds one history to the page: its verdict, its controls and its chart. */
function mount(main: HTMLElement, { heading, text, outcome, drawing }: Picture): Chart {
  const section = appendElement(main, 'section', outcome)
  appendElement(section, 'h2').textContent = heading
  appendElement(section, 'pre').textContent = text

  const { calls, operations } = drawing
  if (operations > calls.length)
    appendElement(section, 'p').textContent =
      `${calls.length} of ${operations} operations are drawn: those around the violation.`

  const tools = appendElement(section, 'div', 'tools')
  const chart = new Chart(section, drawing)
  const partitions = [...new Set(calls.map(({ partition }) => partition))]
  const failingPartition = calls.find(({ mark }) => mark === 'blocked')?.partition
  const hasSeveralPartitions = partitions.length > 1
  if (hasSeveralPartitions) addPartitionMenu(tools, chart, partitions, failingPartition)
  addZoomButton(tools, '−', 'Narrower', () => chart.zoomBy(-1))
  addZoomButton(tools, '+', 'Wider', () => chart.zoomBy(1))

  chart.show(hasSeveralPartitions ? failingPartition : undefined)
  return chart
}

/** Adds the menu that chooses a partition. Its first option is "all", so option i shows `partitions[i - 1]`. */
function addPartitionMenu(tools: HTMLElement, chart: Chart, partitions: string[], failing: string | undefined): void {
  const label = appendElement(tools, 'label')
  label.textContent = 'Partition '

  const select = appendElement(label, 'select')
  appendElement(select, 'option').textContent = 'all'
  for (const partition of partitions) {
    const sign = partition === failing ? ' ✗' : ''
    appendElement(select, 'option').textContent = `${JSON.stringify(partition)}${sign}`
  }

  select.selectedIndex = failing === undefined ? 0 : 1 + partitions.indexOf(failing)
  select.addEventListener('change', () => {
    chart.show(select.selectedIndex === 0 ? undefined : partitions[select.selectedIndex - 1])
    chart.reveal()
  })
}

function addZoomButton(tools: HTMLElement, sign: string, name: string, onClick: () => void): void {
  const button = appendElement(tools, 'button')
  button.type = 'button'
  button.textContent = sign
  button.setAttribute('aria-label', name)
  button.addEventListener('click', onClick)
}

const main = document.querySelector('main')
const data = document.querySelector('#pictures')?.textContent
if (main !== null && data !== null && data !== undefined) {
  const pictures = JSON.parse(data) as Picture[]
  const charts = pictures.map((picture) => mount(main, picture))

  // Scroll to the blocked call of the first history that has failed, if any has.
  const firstFailure = pictures.findIndex(({ outcome }) => outcome === 'not-linearizable')
  charts[firstFailure]?.reveal()
}
