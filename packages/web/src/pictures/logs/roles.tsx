import type { JSX } from 'preact'
import type { Look, Role } from '../../recording/lens.ts'
import { looksAt, type Recorded } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'

// Raft's three roles and the transitions between them, which are those of Figure 4 in the paper. Each role lists the
// members that have it, and the latest transition of any member is highlighted. Lengths are in SVG units.

/** The roles, each with the center of its box. */
const roles = [
  { role: 'follows', name: 'follower', x: 70, y: 86 },
  { role: 'asks', name: 'candidate', x: 290, y: 86 },
  { role: 'leads', name: 'leader', x: 180, y: 200 },
] as const

const box = { width: 104, height: 48 }
const lineHeight = 15

interface Transition {
  /** The name by which a lesson refers to it. */
  readonly name: string
  /** Undefined for a member that was not running. */
  readonly from: Role | undefined
  readonly to: Role
  /** The SVG path of the arrow's line. */
  readonly path: string
  /** The arrow's tip. An angle of 0 points right, and one of 90 points down. */
  readonly tip: { readonly x: number; readonly y: number; readonly angle: number }
  /** The label's lines, and the middle of its first baseline. */
  readonly label: { readonly x: number; readonly y: number; readonly lines: readonly string[] }
}

const transitions: readonly Transition[] = [
  {
    name: 'start',
    from: undefined,
    to: 'follows',
    path: 'M70 26V54',
    tip: { x: 70, y: 60, angle: 90 },
    label: { x: 70, y: 18, lines: ['starts or restarts'] },
  },
  {
    name: 'timeout',
    from: 'follows',
    to: 'asks',
    path: 'M124 76H230',
    tip: { x: 236, y: 76, angle: 0 },
    label: { x: 180, y: 66, lines: ['timer expires'] },
  },
  {
    name: 'retry',
    from: 'asks',
    to: 'asks',
    path: 'M272 60C262 18 316 18 309 54',
    tip: { x: 308, y: 60, angle: 100 },
    label: { x: 290, y: 18, lines: ['timer expires again'] },
  },
  {
    name: 'win',
    from: 'asks',
    to: 'leads',
    path: 'M290 112Q290 200 240 200',
    tip: { x: 234, y: 200, angle: 180 },
    label: { x: 316, y: 186, lines: ['wins a', 'majority'] },
  },
  {
    name: 'lose',
    from: 'asks',
    to: 'follows',
    path: 'M236 98H130',
    tip: { x: 124, y: 98, angle: 180 },
    label: { x: 180, y: 124, lines: ['sees a leader', 'or a higher term'] },
  },
  {
    name: 'step-down',
    from: 'leads',
    to: 'follows',
    path: 'M126 200Q70 200 70 118',
    tip: { x: 70, y: 112, angle: -90 },
    label: { x: 44, y: 186, lines: ['sees a', 'higher term'] },
  },
]

/** `part` names a transition as `transition NAME`, and the latest one also as `latest`. */
export function Roles({ record, at, part }: PictureProps): JSX.Element {
  const looks = looksAt(record, at)
  const latest = latestTransition(record, at)

  return (
    <div class="roles" translate>
      <svg viewBox="0 0 360 230" role="img" aria-label="Raft’s three roles, and the transitions between them">
        {transitions.map((transition) => {
          const { name, path, tip, label } = transition
          const mark = transition === latest ? 'latest' : ''
          return (
            <g class={`transition ${mark} ${part('transition', name, mark)}`}>
              <path d={path} />
              <polygon points="0,0 -10,-5 -10,5" transform={`translate(${tip.x} ${tip.y}) rotate(${tip.angle})`} />
              {label.lines.map((line, i) => (
                <text x={label.x} y={label.y + i * lineHeight}>
                  {line}
                </text>
              ))}
            </g>
          )
        })}
        {roles.map(({ role, name, x, y }) => {
          const members = looks.filter(({ look }) => look.role === role).map(({ id }) => id)
          return (
            <g class={`role ${role}`} transform={`translate(${x} ${y})`}>
              <rect x={-box.width / 2} y={-box.height / 2} {...box} rx="10" />
              <text y="-4">{name}</text>
              {/* SVG has no `translate` attribute, but translators also respect this class. */}
              <text class="role-members notranslate" y="15">
                {members.join(' ')}
              </text>
            </g>
          )
        })}
      </svg>
    </div>
  )
}

/** The last transition that any member has made by this moment. */
function latestTransition(record: Recorded, at: number): Transition | undefined {
  const changes = record.members.flatMap((id) => {
    const samples = record.samples(id).filter((sample) => sample.at <= at)
    return samples.map((sample, i) => ({ at: sample.at, made: transitionBetween(samples[i - 1]?.look, sample.look) }))
  })

  const byTime = changes.toSorted((a, b) => a.at - b.at)
  return byTime.findLast(({ made }) => made !== undefined)?.made
}

/** Compares two consecutive visible states of a member. A state is undefined while the member is down. */
function transitionBetween(before: Look | undefined, after: Look | undefined): Transition | undefined {
  // A look's `number` is its term. A candidate that keeps its term is still in the same election.
  const isUnchanged = before?.role === after?.role && before?.number === after?.number
  if (isUnchanged) return undefined
  return transitions.find(({ from, to }) => from === before?.role && to === after?.role)
}
