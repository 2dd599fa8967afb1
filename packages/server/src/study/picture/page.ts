/**
 * The script of the timeline that `synod check --html` writes. It runs inside the page and imports nothing. Its input
 * is JSON embedded in the page. Text from a history is always inserted as text nodes, never as markup.
 *
 * Each client has a lane, and each operation ("call") is a box from its start to its end. A partial linearization is a
 * valid order of some of the operations. Pointing at a box draws the longest one that contains it, as a line (the
 * "route"), and a click pins it.
 *
 * A partition is a part of the history that is checked on its own, such as one key. If the history is not linearizable,
 * one call has the mark `blocked`, because it cannot be placed in any order. Calls with the mark `window` prove that.
 */
import type { Drawing, DrawnCall, Partial } from 'synod/internal/history'

/** One history of the page. */
export interface Picture {
  readonly heading: string
  /** The verdict as text. */
  readonly text: string
  readonly outcome: string
  readonly drawing: Drawing
}

const laneHeight = 34
const boxHeight = 24
const marginLeft = 12
/** The number of pixels to draw beyond each edge of the visible area. */
const overscan = 400
/** The width of a column in pixels, at each zoom level. */
const columnWidths = [6, 10, 16, 26, 42, 68]

/** Symbols, so that color is not the only cue. */
const signs: Readonly<Record<string, string>> = { blocked: '✗', window: '!', unknown: '?', rejected: '∅' }

/** Where an operation is drawn. */
interface Box {
  /** The index in `drawing.calls`. */
  readonly call: number
  /** The row among the lanes that are shown. */
  readonly lane: number
  readonly left: number
  readonly right: number
}

/** One history: its lanes, the visible boxes, and the details of the selected one. */
class Chart {
  private readonly drawing: Drawing
  private readonly scroller: HTMLElement
  private readonly names: HTMLElement
  private readonly svg: SVGSVGElement
  private readonly backdrop: SVGGElement
  private readonly boxLayer: SVGGElement
  private readonly route: SVGGElement
  /** The panel with the details of an operation. */
  private readonly tip: HTMLElement
  /** The boxes that are currently drawn, by call. */
  private readonly elements = new Map<number, SVGGElement>()
  private boxes: Box[] = []
  private shownLanes: number[] = []
  /** The partition that is shown, or undefined for all of them. */
  private partition: string | undefined
  /** An index into `columnWidths`. */
  private zoom: number
  /** The call with the keyboard focus. */
  private current: number | undefined
  /** The call whose details stay on display while the pointer moves. */
  private pinned: number | undefined
  /** The call whose details are on display. */
  private pointed: number | undefined
  /** The calls of the displayed partial linearization. */
  private placed: ReadonlySet<number> = new Set()

  constructor(section: HTMLElement, drawing: Drawing) {
    this.drawing = drawing
    this.zoom = drawing.calls.length > 200 ? 2 : 3

    this.scroller = child(section, 'div', 'chart')
    this.names = child(this.scroller, 'div', 'names')
    this.svg = svgChild(this.scroller, 'svg')
    this.svg.setAttribute('role', 'group')
    this.svg.setAttribute('aria-label', 'Operations, one lane per client. Arrow keys move, Enter pins, Escape unpins.')

    this.backdrop = svgChild(this.svg, 'g')
    this.boxLayer = svgChild(this.svg, 'g')
    this.route = svgChild(this.svg, 'g', { class: 'route', 'aria-hidden': 'true' })

    this.tip = child(section, 'div', 'tip')
    this.tip.setAttribute('role', 'status')

    this.scroller.addEventListener('scroll', () => requestAnimationFrame(() => this.render()))
    this.svg.addEventListener('keydown', (event) => this.onKey(event))
    new ResizeObserver(() => this.render()).observe(this.scroller)
  }

  /** Lays out one partition, or all of them. */
  show(partition: string | undefined): void {
    this.partition = partition
    this.pinned = undefined
    this.layOut()

    const blocked = this.boxes.find(({ call }) => this.call(call).mark === 'blocked')
    this.current = (blocked ?? this.boxes[0])?.call
    this.point(blocked?.call)

    if (blocked !== undefined) {
      this.scroller.scrollLeft = blocked.left - this.visibleWidth / 2
      this.scroller.scrollTop = middleOf(blocked.lane) - this.scroller.clientHeight / 2
    }
    this.render()
  }

  /** Scrolls the focused operation to where nothing covers it. */
  reveal(): void {
    this.elements.get(this.current ?? -1)?.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  }

  zoomBy(steps: number): void {
    this.zoom = Math.min(columnWidths.length - 1, Math.max(0, this.zoom + steps))

    const middle = (this.scroller.scrollLeft + this.visibleWidth / 2) / Math.max(1, this.width)
    this.layOut()
    this.scroller.scrollLeft = middle * this.width - this.visibleWidth / 2
    this.point(this.pinned)
    this.render()
  }

  /** The chart's visible width, excluding the client names. */
  private get visibleWidth(): number {
    return Math.max(40, this.scroller.clientWidth - this.names.offsetWidth)
  }

  private get width(): number {
    return Number(this.svg.getAttribute('width'))
  }

  private call(id: number): DrawnCall {
    const call = this.drawing.calls[id]
    if (call === undefined) throw new RangeError(`there is no operation ${id}`)
    return call
  }

  /**
   * Computes the boxes. The horizontal axis shows only the order of the instants at which operations begin or end. Each
   * instant has one column, or several if operations of one client meet there.
   */
  private layOut(): void {
    const shown = this.drawing.calls.flatMap((call, id) =>
      this.partition === undefined || call.partition === this.partition ? [id] : [],
    )
    const columnWidth = columnWidths[this.zoom] ?? 16
    const meetings = this.meetings(shown)

    // Give each instant as many columns as its busiest lane needs.
    const places = new Map<number, { readonly left: number; readonly columns: number }>()
    let end = marginLeft
    for (const [instant, lanes] of [...meetings].toSorted(([a], [b]) => a - b)) {
      const columns = Math.max(...[...lanes.values()].map(({ length }) => length))
      places.set(instant, { left: end, columns })
      end += columnWidth * columns
    }
    end += columnWidth + 24

    this.shownLanes = [...new Set(shown.map((id) => this.call(id).lane))].toSorted((a, b) => this.compareLanes(a, b))
    const rows = new Map(this.shownLanes.map((lane, row) => [lane, row]))

    this.boxes = shown.map((id) => {
      const { from, to, lane } = this.call(id)

      /** The first or the last column of this operation at an instant. */
      const edge = (instant: number, side: 'first' | 'last'): number => {
        const { left, columns } = places.get(instant) ?? { left: marginLeft, columns: 1 }
        const neighbors = meetings.get(instant)?.get(lane) ?? []
        const fillsRest = side === 'last' && neighbors.at(-1) === id
        return left + columnWidth * (fillsRest ? columns - 1 : neighbors.indexOf(id))
      }

      const left = edge(from, 'first')
      const right = to === undefined ? end : edge(to, 'last') + columnWidth * 0.7
      return { call: id, lane: rows.get(lane) ?? 0, left, right }
    })

    this.drawLanes(end + 12)
  }

  /** Replaces everything that is drawn with empty lanes. `render` adds the boxes. */
  private drawLanes(width: number): void {
    const height = Math.max(1, this.shownLanes.length) * laneHeight
    setAll(this.svg, { width: String(width), height: String(height) })

    this.names.replaceChildren()
    this.backdrop.replaceChildren()
    for (const [row, lane] of this.shownLanes.entries()) {
      child(this.names, 'div', 'name').textContent = this.drawing.lanes[lane] ?? ''
      const line = { x1: '0', x2: String(width), y1: String(middleOf(row)), y2: String(middleOf(row)) }
      svgChild(this.backdrop, 'line', { ...line, class: 'lane' })
    }

    for (const element of this.elements.values()) element.remove()
    this.elements.clear()

    // The names stay visible, and cover what is behind them.
    this.scroller.style.scrollPaddingLeft = `${this.names.offsetWidth}px`
  }

  /** For each instant and lane, the operations that begin or end there, in their order. */
  private meetings(calls: readonly number[]): Map<number, Map<number, number[]>> {
    const found = new Map<number, Map<number, number[]>>()
    for (const id of calls.toSorted((a, b) => this.call(a).from - this.call(b).from || a - b)) {
      const { from, to, lane } = this.call(id)
      for (const instant of new Set([from, to ?? from])) {
        const lanes = found.get(instant) ?? new Map<number, number[]>()
        lanes.set(lane, [...(lanes.get(lane) ?? []), id])
        found.set(instant, lanes)
      }
    }
    return found
  }

  /** Numbered clients by number, others in the order of their first operation. */
  private compareLanes(a: number, b: number): number {
    const difference = Number(this.drawing.lanes[a]) - Number(this.drawing.lanes[b])
    return Number.isNaN(difference) ? a - b : difference
  }

  /** Only the visible part has elements: a history may have ten thousand operations. */
  private render(): void {
    const from = this.scroller.scrollLeft - overscan
    const to = this.scroller.scrollLeft + this.visibleWidth + overscan
    for (const box of this.boxes) {
      const isVisible = (box.left <= to && box.right >= from) || box.call === this.current
      const element = this.elements.get(box.call)
      if (isVisible && element === undefined) this.elements.set(box.call, this.draw(box))
      else if (!isVisible && element !== undefined) {
        element.remove()
        this.elements.delete(box.call)
      }
    }
  }

  private draw(box: Box): SVGGElement {
    const call = this.call(box.call)
    const group = svgChild(this.boxLayer, 'g', {
      class: this.classOf(box.call),
      role: 'button',
      tabindex: box.call === this.current ? '0' : '-1',
      'aria-label': labelOf(call, this.drawing),
      'aria-pressed': String(box.call === this.pinned),
    })

    const top = middleOf(box.lane) - boxHeight / 2
    const bottom = top + boxHeight
    const { left, right } = box
    // An unknown outcome is open to the right.
    const closing = call.to === undefined ? '' : ' Z'
    svgChild(group, 'path', {
      class: 'box',
      d: `M ${right} ${top} H ${left} V ${bottom} H ${right}${closing}`,
    })

    const text = svgChild(group, 'text', { x: String(left + 4), y: String(top + 16) })
    text.textContent = captionOf(call, right - left)

    group.addEventListener('pointerenter', () => {
      if (this.pinned === undefined) this.point(box.call)
    })
    group.addEventListener('pointerleave', () => {
      if (this.pinned === undefined) this.point(undefined)
    })
    group.addEventListener('click', () => this.togglePin(box.call))
    group.addEventListener('focus', () => {
      if (this.pinned === undefined) this.point(box.call)
    })
    return group
  }

  private classOf(id: number): string {
    const { outcome, mark = '' } = this.call(id)
    const placed = this.placed.has(id) ? ' placed' : ''
    const pointed = id === this.pointed ? ' pointed' : ''
    return `call ${outcome} ${mark}${placed}${pointed}`
  }

  private togglePin(id: number): void {
    this.setPinned(this.pinned === id ? undefined : id)
    this.moveTo(id)
    this.point(id)
  }

  private setPinned(id: number | undefined): void {
    this.pinned = id
    for (const [call, element] of this.elements) element.setAttribute('aria-pressed', String(call === id))
  }

  private onKey(event: KeyboardEvent): void {
    const { current } = this
    if (current === undefined) return

    const target = this.targetOf(event.key, current)
    if (target !== undefined) {
      this.moveTo(target)
    } else if (event.key === 'Enter' || event.key === ' ') {
      this.togglePin(current)
    } else if (event.key === 'Escape') {
      this.setPinned(undefined)
      this.point(current)
    } else {
      return
    }

    event.preventDefault()
  }

  /**
   * The call to which a key moves the focus, or undefined for any other key. Left and right follow the time in one
   * lane. Up and down go to the nearest operation of the next lane.
   */
  private targetOf(key: string, current: number): number | undefined {
    const at = this.boxes.find(({ call }) => call === current)
    if (at === undefined) return undefined

    const inLane = (lane: number): Box[] => this.boxes.filter((box) => box.lane === lane)
    const sameLane = inLane(at.lane)
    const place = sameLane.indexOf(at)

    switch (key) {
      case 'ArrowLeft':
        return (sameLane[place - 1] ?? at).call
      case 'ArrowRight':
        return (sameLane[place + 1] ?? at).call
      case 'Home':
        return (sameLane[0] ?? at).call
      case 'End':
        return (sameLane.at(-1) ?? at).call
      case 'ArrowUp':
      case 'ArrowDown': {
        const lane = inLane(at.lane + (key === 'ArrowUp' ? -1 : 1))
        const distance = (box: Box): number => Math.abs(box.left - at.left)
        return lane.toSorted((a, b) => distance(a) - distance(b))[0]?.call ?? at.call
      }
      default:
        return undefined
    }
  }

  /** Gives a call the keyboard focus, and scrolls to it. */
  private moveTo(id: number): void {
    this.elements.get(this.current ?? -1)?.setAttribute('tabindex', '-1')
    this.current = id

    const box = this.boxes.find(({ call }) => call === id)
    const { scrollLeft } = this.scroller
    const isOutOfView = box !== undefined && (box.left < scrollLeft || box.left > scrollLeft + this.visibleWidth - 40)
    if (isOutOfView) this.scroller.scrollLeft = box.left - this.visibleWidth / 3

    this.render()
    const element = this.elements.get(id)
    element?.setAttribute('tabindex', '0')
    element?.focus({ preventScroll: true })
    this.reveal()
  }

  /**
   * Shows the details of a call: the best partial linearization that contains it, and the states around it. With
   * undefined, it shows the instructions instead.
   */
  private point(id: number | undefined): void {
    this.route.replaceChildren()
    this.tip.replaceChildren()
    const partial = id === undefined ? undefined : this.partialFor(this.call(id))

    this.pointed = id
    this.placed = new Set(partial?.order)
    for (const [call, element] of this.elements) element.setAttribute('class', this.classOf(call))

    if (id === undefined) {
      this.tip.textContent =
        'Point at an operation to see the best partial linearization through it; click or Enter pins it.'
      return
    }

    const call = this.call(id)
    if (partial !== undefined) this.drawRoute(partial)
    const title = child(this.tip, 'p', 'title')
    title.textContent = `${signs[call.mark ?? call.outcome] ?? ''} ${labelOf(call, this.drawing)}`.trim()

    const place = partial?.order.indexOf(id) ?? -1
    const list = child(this.tip, 'dl')
    if (partial === undefined || place < 0) {
      const longest =
        partial === undefined
          ? 'none was found'
          : `the line shows the longest one in its partition, with ${partial.order.length} operations`
      describe(list, 'placed', `in no partial linearization: ${longest}`)
      return
    }

    describe(
      list,
      'placed',
      `${place + 1}. of ${partial.order.length} in the longest partial linearization that contains it`,
    )
    describe(list, 'before', this.stateText(partial, place))
    describe(list, 'after', this.stateText(partial, place + 1))
  }

  /** The longest partial linearization that contains the call, or else the longest one in its partition. */
  private partialFor(call: DrawnCall): Partial | undefined {
    if (call.partial !== undefined) return this.drawing.partials[call.partial]

    // The partials of a partition are sorted with the longest first, so the lowest index is that of the longest.
    const candidates = this.drawing.calls.flatMap(({ partition, partial }) =>
      partition === call.partition && partial !== undefined ? [partial] : [],
    )
    return candidates.length === 0 ? undefined : this.drawing.partials[Math.min(...candidates)]
  }

  private stateText(partial: Partial, place: number): string {
    return this.drawing.states[partial.states[place] ?? -1] ?? ''
  }

  private drawRoute({ order }: Partial): void {
    const boxes = new Map(this.boxes.map((box) => [box.call, box]))

    // Each point lies to the right of the one before it, so that the line shows the order.
    let x = 0
    const points = order.flatMap((call, i) => {
      const box = boxes.get(call)
      if (box === undefined) return []
      x = Math.max(x + 1, Math.min(box.left + 6, box.right))
      return [{ x, y: middleOf(box.lane) + boxHeight / 2 - 2, number: i + 1 }]
    })

    svgChild(this.route, 'polyline', { points: points.map(({ x: left, y }) => `${left},${y}`).join(' ') })
    for (const { x: left, y, number } of points) {
      const circle = svgChild(this.route, 'circle', { cx: String(left), cy: String(y), r: '3' })
      svgChild(circle, 'title').textContent = String(number)
    }
  }
}

/** The text inside a box of this width in pixels. It is cut off if it does not fit. */
function captionOf(call: DrawnCall, width: number): string {
  const padding = 8
  const characterWidth = 7
  const fitting = Math.floor((width - padding) / characterWidth)

  const sign = signs[call.mark ?? call.outcome]
  const caption = sign === undefined ? call.text : `${sign} ${call.text}`
  if (caption.length <= fitting) return caption
  if (fitting < 1) return sign ?? ''

  return `${caption.slice(0, Math.max(1, fitting - 1))}…`
}

/** The full description of a call, for screen readers and for the panel. */
function labelOf(call: DrawnCall, { lanes }: Drawing): string {
  const until = call.to === undefined ? 'and its outcome is unknown' : `to ${call.to}`
  const mark = { blocked: ': cannot be placed', window: ': part of the proof' }
  const reason = call.reason === undefined ? '' : `, ${call.outcome}: ${call.reason}`
  const what = call.mark === undefined ? '' : mark[call.mark]
  return `client ${lanes[call.lane] ?? ''}, ${call.text}, from ${call.from} ${until}${reason}${what}`
}

function middleOf(row: number): number {
  return row * laneHeight + laneHeight / 2
}

function describe(list: HTMLElement, term: string, description: string): void {
  child(list, 'dt').textContent = term
  child(list, 'dd').textContent = description
}

function child<Name extends keyof HTMLElementTagNameMap>(
  parent: HTMLElement,
  name: Name,
  className = '',
): HTMLElementTagNameMap[Name] {
  const element = document.createElement(name)
  if (className !== '') element.className = className
  parent.append(element)
  return element
}

function svgChild<Name extends keyof SVGElementTagNameMap>(
  parent: Element,
  name: Name,
  attributes: Readonly<Record<string, string>> = {},
): SVGElementTagNameMap[Name] {
  const element = document.createElementNS('http://www.w3.org/2000/svg', name)
  setAll(element, attributes)
  parent.append(element)
  return element
}

function setAll(element: Element, attributes: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value)
}

/** Adds one history to the page: its verdict, its controls and its chart. */
function mount(main: HTMLElement, { heading, text, outcome, drawing }: Picture): Chart {
  const section = child(main, 'section', outcome)
  child(section, 'h2').textContent = heading
  child(section, 'pre').textContent = text

  const { calls, operations } = drawing
  if (operations > calls.length)
    child(section, 'p').textContent =
      `${calls.length} of ${operations} operations are drawn: those around the violation.`

  const tools = child(section, 'div', 'tools')
  const chart = new Chart(section, drawing)
  const partitions = [...new Set(calls.map(({ partition }) => partition))]
  const blamed = calls.find(({ mark }) => mark === 'blocked')?.partition
  if (partitions.length > 1) {
    const label = child(tools, 'label')
    label.textContent = 'Partition '
    const select = child(label, 'select')
    child(select, 'option').textContent = 'all'
    for (const partition of partitions) {
      const wrong = partition === blamed ? ' ✗' : ''
      child(select, 'option').textContent = `${JSON.stringify(partition)}${wrong}`
    }
    select.selectedIndex = blamed === undefined ? 0 : 1 + partitions.indexOf(blamed)
    select.addEventListener('change', () => {
      // The first option, "all", gives undefined.
      chart.show(partitions[select.selectedIndex - 1])
      chart.reveal()
    })
  }

  for (const [sign, name, steps] of [
    ['−', 'Narrower', -1],
    ['+', 'Wider', 1],
  ] as const) {
    const button = child(tools, 'button')
    button.type = 'button'
    button.textContent = sign
    button.setAttribute('aria-label', name)
    button.addEventListener('click', () => chart.zoomBy(steps))
  }

  chart.show(partitions.length > 1 ? blamed : undefined)
  return chart
}

const main = document.querySelector('main')
const data = document.querySelector('#pictures')?.textContent
if (main !== null && data !== null && data !== undefined) {
  const pictures = JSON.parse(data) as Picture[]
  const charts = pictures.map((picture) => mount(main, picture))
  // Shows the first operation that cannot be placed.
  charts[pictures.findIndex(({ outcome }) => outcome === 'not-linearizable')]?.reveal()
}
