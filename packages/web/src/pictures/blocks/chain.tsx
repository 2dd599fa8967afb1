import type { JSX } from 'preact'
import { paymentText } from '../../lenses/parts/blockchain.ts'
import { lookAt } from '../../recording/recording.ts'
import { Ring } from '../../view/ring.tsx'
import { across, columnMin, down, rowMin, type Geometry } from './geometry.ts'
import { hasConflict, heightsToShow, layOut, treeAt, type Placed, type Tree, type TreeBlock } from './tree.ts'
import { matches, type Picture, type PictureProps } from '../picture.ts'
import { MemberTable } from './member-table.tsx'
import './chain.css'
import './panel.css'

/** On a phone, the pixels taken by the legend and the table's headings. */
const headingsHeight = 120
/** On a phone, the pixels taken by each member's row in the table. */
const memberRow = 20
/** On a phone, the pixels taken by a panel and the legend. */
const panelHeight = 330
/** On a phone, the height in pixels that the ring gets in the view `network`. */
const networkHeight = 270

interface ChainProps extends PictureProps {
  /** The panels that a lesson can show instead of the table. The lesson names one in `scene.view`. */
  readonly panels: Readonly<Record<string, Picture>>
}

/**
 * The picture that the playground's three blockchains share, at the moment `at` of a recorded run. It draws the tree of
 * all members' blocks, with each member's name at its tip, which is the last block of its chain. Below the tree is a
 * table of what each member's chain says. A block is "firm" once it is confirmed or final, and "open" until then.
 *
 * `lookAt` returns a member's visible state, or undefined if the member is down. A block's height is its position in
 * the chain. All other heights and widths are in pixels.
 *
 * `part(...names)` names an element, and returns a CSS class if the lesson currently highlights it:
 * - A block has the names `block-HEIGHT`, `by-ID` and its status. With payments, it also has `payment` and `to-ID`.
 * - The other elements are `tip ID`, `member ID`, `decided ID`, `tally ID of-ID` and `network`.
 */
export function Chain({ panels, ...props }: ChainProps): JSX.Element {
  const { record, at, scene } = props
  const Panel = scene?.view === 'network' ? Network : panels[scene?.view ?? '']
  const tree = treeAt(record, at)
  const { isWide, isTall, blockHeights, placed, geometry } = fitToScreen(tree, props, Panel !== undefined)

  return (
    <div class={`blocks ${isWide ? 'across' : 'downward'}${isTall ? ' tall' : ''}`}>
      <div class="block-tree" style={{ width: geometry.width, height: geometry.height }}>
        <Links placed={placed} geometry={geometry} />
        {blockHeights.map((blockHeight, step) => {
          const { x, y } = geometry.corner(step, 0)
          const { block } = geometry
          return (
            <span
              class="block-height"
              style={isWide ? { left: x, width: block.width } : { top: y, height: block.height }}
            >
              <span>block</span> {blockHeight}
            </span>
          )
        })}
        {placed.map((placedBlock) => (
          <Block {...props} placed={placedBlock} tree={tree} geometry={geometry} />
        ))}
      </div>
      <Legend {...props} placed={placed} tree={tree} />
      {Panel ? (
        <div class="chain-panel">
          <Panel {...props} />
        </div>
      ) : (
        <div class="views">
          {isTall && <Ring {...props} />}
          <MemberTable {...props} />
        </div>
      )}
    </div>
  )
}

/** A tree as it is drawn on one screen. */
interface FittedTree {
  /** On a wide screen the chain grows to the right, and on a phone it grows downward. */
  readonly isWide: boolean
  /** Whether a wide screen also has space for larger blocks, and for the ring of members. */
  readonly isTall: boolean
  /** A long chain does not fit, so only the blocks at these heights are shown. */
  readonly blockHeights: readonly number[]
  /** The shown blocks on a grid: `step` counts them along a chain, and `lane` counts the branches side by side. */
  readonly placed: readonly Placed[]
  /** Converts that grid to pixels. */
  readonly geometry: Geometry
}

function fitToScreen(tree: Tree, { record, scene, width, height }: PictureProps, hasPanel: boolean): FittedTree {
  const isWide = width >= 600
  const isTall = isWide && height >= 640
  // On a phone, the tree gets the height that the panel or the table leaves.
  const phoneTreeHeight = height - (hasPanel ? panelHeight : headingsHeight + memberRow * record.members.length)

  const fittingCount = Math.floor(isWide ? width / columnMin : phoneTreeHeight / rowMin)
  const blocks = [...tree.values()]
  const highlighted = (scene?.focus ?? []).map((focus) => blocks.filter((block) => matches(focus, namesOf(block))))
  const blockHeights = heightsToShow(tree, Math.max(4, fittingCount), highlighted)
  const placed = layOut(tree, blockHeights)

  const stepCount = blockHeights.length
  const laneCount = Math.max(0, ...placed.map(({ lane }) => lane + 1))
  // A tall screen keeps a lane free for a fork, so that the picture does not jump. A panel needs that space itself.
  const lanesMin = isTall && !hasPanel ? 2 : 1
  const geometry = isWide
    ? across(width, stepCount, Math.max(laneCount, lanesMin), isTall)
    : down(width, phoneTreeHeight, stepCount, laneCount)

  return { isWide, isTall, blockHeights, placed, geometry }
}

/** The names by which a lesson can highlight a block. */
function namesOf({ height, producer, status, payments }: TreeBlock): string[] {
  const paymentNames = payments.flatMap(({ to }) => ['payment', `to-${to}`])
  return [`block-${height}`, `by-${producer}`, status, ...paymentNames]
}

/** Whether blocks are left out between this one and its nearest shown ancestor. */
function skips({ block, ancestor }: Placed): boolean {
  return ancestor !== undefined && ancestor.block.height < block.height - 1
}

/** A line from each block to its nearest shown ancestor. */
function Links({ placed, geometry }: { readonly placed: readonly Placed[]; readonly geometry: Geometry }): JSX.Element {
  const corner = ({ step, lane }: Placed): ReturnType<Geometry['corner']> => geometry.corner(step, lane)
  return (
    <svg width={geometry.width} height={geometry.height} role="img" aria-label="Lines from each block to its parent">
      {placed.map(
        (placedBlock) =>
          placedBlock.ancestor && (
            <path
              class={skips(placedBlock) ? 'skips' : ''}
              d={geometry.link(corner(placedBlock), corner(placedBlock.ancestor))}
            />
          ),
      )}
    </svg>
  )
}

interface BlockProps extends PictureProps {
  readonly placed: Placed
  readonly tree: Tree
  readonly geometry: Geometry
}

/** One block, and beside it the names of the members whose chains end there. */
function Block({ record, at, part, placed: { block, step, lane }, tree, geometry }: BlockProps): JSX.Element {
  const { height: blockHeight, producer, detail, payments, status, mark, tips } = block
  const { x, y } = geometry.corner(step, lane)
  const [payment] = payments

  // A screen reader gets the status in words. Each protocol has its own for firm and open, such as "confirmed".
  const { firm, open } = record.lens.table
  const statusWords = { firm, open, secret: status, discarded: status }[status]

  return (
    <div class="block-place" style={{ left: x, top: y, ...geometry.block }}>
      <div class={`block is-${status} ${part(...namesOf(block))}`} title={payments.map(paymentText).join(', ')}>
        <b>{blockHeight === 0 ? 'genesis' : `by ${producer}`}</b>
        {blockHeight > 0 && <span class="block-detail">{detail}</span>}
        {payment !== undefined && (
          <span class={`payment${hasConflict(block, tree) ? ' conflict' : ''}`}>
            {payments.length === 1 ? `${payment.from}→${payment.to} ${payment.amount}` : `${payments.length} paid`}
          </span>
        )}
        {mark !== undefined && status === 'open' && <span class="block-mark">{mark}</span>}
        <span class="unseen">{`block ${blockHeight}, ${statusWords}`}</span>
      </div>
      <div class="tips">
        {tips.toSorted().map((id) => (
          <span class={`tip${lookAt(record, id, at) === undefined ? ' is-down' : ''} ${part('tip', id)}`}>{id}</span>
        ))}
      </div>
    </div>
  )
}

function Legend(props: PictureProps & { readonly placed: readonly Placed[]; readonly tree: Tree }): JSX.Element {
  const { record, at, placed, tree } = props
  const crashed = record.members.find((id) => lookAt(record, id, at) === undefined)
  // The samples for a tip, by CSS class, show the initial of a real member.
  const letters: Record<string, string | undefined> = { tip: record.members[0]?.[0], 'tip is-down': crashed?.[0] }
  const blocks = placed.map(({ block }) => block)
  const { firm, open } = record.lens.table

  // The legend explains only what the picture currently uses. `style` is the CSS class of an entry's sample.
  const hasPlainPayment = blocks.some((block) => block.payments.length > 0 && !hasConflict(block, tree))
  const hasDoubleSpend = blocks.some((block) => hasConflict(block, tree))
  const omitted = omittedHeights(blocks)
  const entries = [
    { style: 'is-firm', text: firm, isUsed: true },
    { style: 'is-open', text: open, isUsed: true },
    { style: 'tip', text: 'tip (last block)', isUsed: true },
    { style: 'tip is-down', text: 'down', isUsed: crashed !== undefined },
    { style: 'is-secret', text: 'secret', isUsed: blocks.some(({ status }) => status === 'secret') },
    { style: 'is-discarded', text: 'discarded', isUsed: blocks.some(({ status }) => status === 'discarded') },
    { style: 'payment', text: 'payment', isUsed: hasPlainPayment },
    { style: 'payment conflict', text: 'conflicting payments', isUsed: hasDoubleSpend },
    { style: 'skips', text: `not shown: ${omitted.join(', ')}`, isUsed: omitted.length > 0 },
  ]

  return (
    <p class="key" translate>
      {entries.map(
        ({ style, text, isUsed }) =>
          isUsed && (
            <span>
              <i class={style} translate={false}>
                {letters[style]}
              </i>{' '}
              {text}
            </span>
          ),
      )}
    </p>
  )
}

/** The ranges of heights that are left out below and between these blocks, such as `0–2` and `5`. */
function omittedHeights(blocks: readonly TreeBlock[]): string[] {
  const shown = blocks.map(({ height }) => height).toSorted((a, b) => a - b)
  return shown.flatMap((height, i) => {
    const first = (shown[i - 1] ?? -1) + 1
    const last = height - 1
    if (first > last) return []
    return first === last ? `${first}` : `${first}–${last}`
  })
}

/** The view `network`: the ring, which small screens otherwise leave out. */
function Network(props: PictureProps): JSX.Element {
  // On a phone, `below` is the height that the ring must leave to the rest of the picture.
  return <Ring {...props} below={props.height - networkHeight} />
}
