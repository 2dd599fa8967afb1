export interface Point {
  readonly x: number
  readonly y: number
}

/**
 * Pixel positions in the tree of a blockchain's blocks. A step is a position along the chain, and a lane is a position
 * across it: each branch has its own.
 */
export interface Geometry {
  readonly width: number
  readonly height: number
  readonly block: { readonly width: number; readonly height: number }
  /** The top left corner of a block. */
  corner(step: number, lane: number): Point
  /** The SVG path from one block to its ancestor, given their corners. */
  link(child: Point, ancestor: Point): string
}

/** The least pixels for one step: its width on a wide screen, and its height on a phone. */
export const columnMin = 96
export const rowMin = 40
/** The space for the height labels. */
export const axis = { across: 24, down: 42 } as const

/**
 * On a wide screen, the chain grows to the right. Below each block is space for the tips: the names of the members
 * whose chains end there. `steps` and `lanes` are counts, and all other numbers are pixels.
 */
export function across(width: number, steps: number, lanes: number, isTall: boolean): Geometry {
  const column = Math.min(140, Math.floor(width / Math.max(steps, 7)))
  const block = { width: column - (column > 110 ? 28 : 16), height: isTall ? 82 : 54 }
  const laneHeight = block.height + (isTall ? 44 : 28)

  return {
    width,
    height: axis.across + laneHeight * Math.max(lanes, isTall ? 2 : 1),
    block,
    corner: (step, lane) => ({ x: 5 + step * column, y: axis.across + 4 + lane * laneHeight }),
    link: (child, ancestor) => {
      const bend = child.x - (column - block.width) / 2
      const middle = block.height / 2
      return `M${child.x} ${child.y + middle}H${bend}V${ancestor.y + middle}H${ancestor.x + block.width + 1}`
    },
  }
}

/** On a phone, the chain grows downward, with the tips beside the blocks. */
export function down(width: number, height: number, steps: number, lanes: number): Geometry {
  const row = Math.max(rowMin, Math.min(52, Math.floor(height / Math.max(1, steps))))
  const laneWidth = Math.max(136, Math.floor((width - axis.down) / Math.max(2, lanes)))
  const block = { width: Math.min(104, laneWidth - 44), height: Math.min(38, row - 9) }

  return {
    width: axis.down + laneWidth * Math.max(1, lanes),
    height: Math.max(height, row * steps),
    block,
    corner: (step, lane) => ({ x: axis.down + lane * laneWidth, y: 4 + step * row }),
    link: (child, ancestor) => {
      const bend = child.y - 4
      const middle = block.width / 2
      return `M${child.x + middle} ${child.y}V${bend}H${ancestor.x + middle}V${ancestor.y + block.height}`
    },
  }
}
