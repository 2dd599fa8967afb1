import type { Place } from '../ring-parts.tsx'
import { distance } from './geometry.ts'

export interface Size {
  readonly width: number
  readonly height: number
}

/** `x` and `y` are the center. */
export type Box = Place & Size

/** The distance between the places that `takeBest` tries, in SVG units. */
const gridStep = 6

/**
 * Finds places for the ring's labels, so that they cover neither the drawing nor each other. It keeps a list of the
 * boxes that are taken, so earlier labels get better places.
 */
export class Space {
  readonly fontSize: number
  private readonly bounds: Box
  private readonly taken: Box[] = []

  constructor(bounds: Box, fontSize: number) {
    this.bounds = bounds
    this.fontSize = fontSize
  }

  /** Estimates the size of a text, because pictures are laid out without measuring. It assumes a wide font. */
  sizeOf(lines: readonly string[]): Size {
    // A character is taken as 0.66 em wide, and a narrow one, such as "i" or ".", as 45% less.
    const characterWidth = 0.66 * this.fontSize
    const narrowCount = (line: string): number => line.replaceAll(/[^ .,:filrt]/g, '').length
    const charactersMax = Math.max(...lines.map((line) => line.length - 0.45 * narrowCount(line)))

    const lineHeight = this.fontSize + 3
    const padding = { width: 8, height: 2 }
    return {
      width: characterWidth * charactersMax + padding.width,
      height: lineHeight * lines.length + padding.height,
    }
  }

  /** Marks a box as taken, and returns it. */
  take(box: Box): Box {
    this.taken.push(box)
    return box
  }

  /** Takes a free box that touches a circle around `anchor`, if there is one. */
  takeBeside(anchor: Place, radius: number, size: Size): Box | undefined {
    // A box touches the circle if its center is this far from the anchor, horizontally or vertically.
    const dx = size.width / 2 + radius
    const dy = size.height / 2 + radius

    // The candidates, in multiples of `dx` and `dy`, in order of preference. First come those left and right of the
    // anchor, beginning on the side that faces away from the drawing's center. Then come those above and below it.
    const outward = anchor.x < this.bounds.x ? -1 : 1
    const sideways = [0, -0.5, 0.5].flatMap((y) => [outward, -outward].map((x) => ({ x, y })))
    const vertical = [0, 0.35, -0.35, 0.7, -0.7, 0.9, -0.9].flatMap((x) => [-1, 1].map((y) => ({ x, y })))

    const free = [...sideways, ...vertical]
      .map(({ x, y }) => ({ x: anchor.x + x * dx, y: anchor.y + y * dy, width: size.width, height: size.height }))
      .find((box) => this.isFree(box))
    return free && this.take(free)
  }

  /** Whether a box overlaps no taken one, and lies within the bounds. Both tests allow 1 square unit for rounding. */
  private isFree(box: Box): boolean {
    const coversNothing = coveredArea(box, this.taken) < 1
    return coversNothing && overlap(box, this.bounds) > box.width * box.height - 1
  }

  /**
   * Takes the best place for a box that must be shown even if no place is free. The best place has the lowest sum of
   * its distance from `anchor`, the caller's `costOf`, and half the area that it covers of taken and `avoided` boxes.
   */
  takeBest(anchor: Place, { width, height }: Size, costOf: (place: Place) => number, avoided: readonly Box[]): Box {
    const { bounds } = this
    // The box stays within the bounds if its center is at most this far from theirs.
    const dx = (bounds.width - width) / 2
    const dy = (bounds.height - height) / 2

    // Try every point of a grid. No term is negative, so the slower terms are skipped once a box cannot win.
    let best = { ...bounds, width, height }
    let lowest = Infinity
    for (let y = bounds.y - dy; y <= bounds.y + dy; y += gridStep)
      for (let x = bounds.x - dx; x <= bounds.x + dx; x += gridStep) {
        const box = { x, y, width, height }
        let cost = distance(box, anchor)
        if (cost < lowest) cost += costOf(box)
        if (cost < lowest) cost += (coveredArea(box, this.taken) + coveredArea(box, avoided)) / 2
        if (cost < lowest) {
          best = box
          lowest = cost
        }
      }

    return this.take(best)
  }
}

/** The total area in which a box overlaps the others. */
function coveredArea(box: Box, others: readonly Box[]): number {
  return others.reduce((sum, other) => sum + overlap(box, other), 0)
}

export function square({ x, y }: Place, radius: number): Box {
  return { x, y, width: 2 * radius, height: 2 * radius }
}

/** The area that two boxes have in common. */
function overlap(a: Box, b: Box): number {
  // On each axis, the overlap shrinks as the centers move apart, and is never more than the smaller box.
  const width = Math.min(a.width, b.width, (a.width + b.width) / 2 - Math.abs(a.x - b.x))
  const height = Math.min(a.height, b.height, (a.height + b.height) / 2 - Math.abs(a.y - b.y))
  return width > 0 && height > 0 ? width * height : 0
}
