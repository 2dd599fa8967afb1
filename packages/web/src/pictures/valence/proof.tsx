import type { JSX } from 'preact'
import { phrase, type Phrase } from '../../recording/phrase.ts'
import { Words } from '../../view/words.tsx'
import { Edge, type ViewProps } from './zones.tsx'

// Fixed drawings for the proof of Lemma 3 in the FLP paper, on the impossibility of asynchronous consensus. A
// _configuration_ is a state of the whole system. It is _bivalent_ if both 0 and 1 can still be decided, and _0-valent_
// or _1-valent_ once the value is settled.
//
// The lemma says that any message M can be delivered eventually in a way that leaves the system bivalent. The proof
// assumes the opposite: whenever M is delivered, it settles the value. Both values are still possible, so M settles 1
// at some moments and 0 at others. There must then be a single event E that makes the difference: "M, then E" settles
// 1, and "E, then M" settles 0. M and E happen either at two members or at one, and both cases lead to a contradiction.
//
// The CSS classes `only-0`, `both` and `only-1` put an element in the column (the zone) for 0-valent, bivalent or
// 1-valent configurations. `part(...names)` names an element, and returns a CSS class if the lesson highlights it. In a
// `phrase` template, an array such as `${['a']}` is shown as highlighted member names.

/** The configuration in which the order of M and E would settle the value. */
function Fork({ part }: ViewProps): JSX.Element {
  return (
    <div class="valence-row valence-proof">
      <p class={`valence-exit only-0 ${part('order', 'only-0')}`}>E, then M</p>
      <b class="valence-state both">Which comes first?</b>
      <p class={`valence-exit only-1 ${part('order', 'only-1')}`}>M, then E</p>
    </div>
  )
}

/** Lemma 3's assumption: whenever M is delivered, it leaves the bivalent zone. */
export function NoDetour(props: ViewProps): JSX.Element {
  return (
    <>
      {['M is held back', 'M is still held back'].map((text) => (
        <>
          <div class="valence-row valence-proof">
            <p class="valence-state both">{text}</p>
            <p class="valence-exit only-1">M arrives</p>
          </div>
          <Edge words={phrase`another event`} />
        </>
      ))}
      <Fork {...props} />
    </>
  )
}

interface InBothOrdersProps {
  /** What happens next, after either order of M and E. */
  readonly event: Phrase
  /** The state after that event, which is the same on both sides. */
  readonly result: Phrase
  /** The text between the two sides, which says in what way they are the same. */
  readonly reason: Phrase
}

/** Continues both sides of the fork, the 0-valent and the 1-valent one, in the same way. */
function InBothOrders({ event, result, reason }: InBothOrdersProps): JSX.Element {
  const zones = ['only-0', 'only-1']
  return (
    <>
      <div class="valence-row">
        {zones.map((zone) => (
          <div class={zone}>
            <Edge words={event} />
          </div>
        ))}
      </div>
      <div class="valence-row valence-proof">
        {zones.map((zone) => (
          <p class={`valence-state ${zone}`}>
            <span>
              <Words of={result} />
            </span>
          </p>
        ))}
        <p class="valence-same both">
          <Words of={reason} />
        </p>
      </div>
    </>
  )
}

/** Case 1: M and E happen at different members. Then both orders lead to the same configuration. */
export function TwoMembers(props: ViewProps): JSX.Element {
  return (
    <>
      <Fork {...props} />
      <InBothOrders
        event={phrase`result`}
        result={phrase`${['a']} saw E, ${['b']} saw M`}
        reason={phrase`the same configuration`}
      />
      <p class={`valence-contradiction ${props.part('contradiction')}`}>
        Contradiction: it is both 0-valent and 1-valent
      </p>
    </>
  )
}

/** Case 2: M and E both happen at b. If b then goes silent, the others must decide without knowing the order. */
export function OneMember(props: ViewProps): JSX.Element {
  const others = ['a', 'c']
  return (
    <>
      <Fork {...props} />
      <InBothOrders
        event={phrase`${['b']} goes silent`}
        result={phrase`${others} saw neither`}
        reason={phrase`the same states`}
      />
      <InBothOrders
        event={phrase`they run alone`}
        result={phrase`${others} decide 1`}
        reason={phrase`the same decision`}
      />
      <p class={`valence-contradiction ${props.part('contradiction')}`}>
        Contradiction: 1 is decided on the 0-valent side
      </p>
    </>
  )
}
