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

/** The least width of one step on a wide screen, in pixels. */
export const columnMin = 96
/** The least height of one step on a phone, in pixels. */
export const rowMin = 40
/**
 * The pixels for the labels that give the block heights. In the `across` geometry the labels are above the tree, and in
 * the `down` geometry they are to its left.
 */
export const axis = { across: 24, down: 42 } as const
/** The pixels that stay empty before the first block. */
const margin = { left: 5, top: 4 } as const

/**
 * The geometry for a wide screen, on which the chain grows to the right. `steps` and `lanes` are counts. If the screen
 * is also tall, the blocks are larger.
 */
export function across(width: number, steps: number, lanes: number, isTall: boolean): Geometry {
  // Divide the width among several columns even if the chain is short, so that its blocks do not shrink as it grows.
  const columnsMin = 7
  const columnWidthMax = 140
  const columnWidth = Math.min(columnWidthMax, Math.floor(width / Math.max(steps, columnsMin)))

  // A column holds a block, and the gap through which the link to the next block runs.
  const isColumnWide = columnWidth > 110
  const gap = isColumnWide ? 28 : 16
  const block = { width: columnWidth - gap, height: isTall ? 82 : 54 }

  // Below each block is space for the names of the members whose chains end there.
  const namesHeight = isTall ? 44 : 28
  const laneHeight = block.height + namesHeight

  return {
    width,
    height: axis.across + laneHeight * lanes,
    block,
    corner: (step, lane) => ({ x: margin.left + step * columnWidth, y: axis.across + margin.top + lane * laneHeight }),
    // From the child's left edge into the gap, up or down to the ancestor's lane, and on to its right edge. In an SVG
    // path, M moves to a point, H draws a horizontal line to an x, and V draws a vertical line to a y.
    link: (child, ancestor) => {
      const bendX = child.x - gap / 2
      const middle = block.height / 2
      return `M${child.x} ${child.y + middle}H${bendX}V${ancestor.y + middle}H${ancestor.x + block.width + 1}`
    },
  }
}

/** The geometry for a phone, on which the chain grows downward. */
export function down(width: number, height: number, steps: number, lanes: number): Geometry {
  // The rows share the screen's height, within limits.
  const rowMax = 52
  const rowHeight = Math.max(rowMin, Math.min(rowMax, Math.floor(height / Math.max(1, steps))))

  // The lanes share its width. Leave space for a second lane even if there is no fork.
  const laneWidthMin = 136
  const laneWidth = Math.max(laneWidthMin, Math.floor((width - axis.down) / Math.max(2, lanes)))

  // Beside each block is space for the names of the members whose chains end there.
  const namesWidth = 44
  const gap = 9
  const blockMax = { width: 104, height: 38 }
  const block = {
    width: Math.min(blockMax.width, laneWidth - namesWidth),
    height: Math.min(blockMax.height, rowHeight - gap),
  }

  return {
    width: axis.down + laneWidth * Math.max(1, lanes),
    height: Math.max(height, rowHeight * steps),
    block,
    corner: (step, lane) => ({ x: axis.down + lane * laneWidth, y: margin.top + step * rowHeight }),
    // From the child's top edge into the gap, sideways to the ancestor's lane, and up to its bottom edge.
    link: (child, ancestor) => {
      const bendY = child.y - Math.floor(gap / 2)
      const middle = block.width / 2
      return `M${child.x + middle} ${child.y}V${bendY}H${ancestor.x + middle}V${ancestor.y + block.height}`
    },
  }
}
