import type { ComponentChildren, JSX } from 'preact'
import type { PaxosLook } from '../../lenses/paxos/look.ts'
import { lastLookAt } from '../../recording/recording.ts'
import { hueOf } from '../../view/hues.ts'
import { zoneOf, type ViewProps } from './zones.tsx'

// Draws a configuration, which is the state of all members at one step, for the playground's FLP picture. It stands in
// a column (a zone) that says which values can still be decided: `only-0`, `both` or `only-1`.
//
// `scheduler.junction(step)` returns those values as `futures`. `part(...names)` names an element, and returns a CSS
// class if the lesson highlights it.

/** A 0 or a 1 in its color, or a dash if there is no value. */
export function Bit({ value = '' }: { readonly value: string | undefined }): JSX.Element {
  return value === '' ? (
    <span>–</span>
  ) : (
    <b class="valence-bit" style={{ '--hue': hueOf(value) }}>
      {value}
    </b>
  )
}

/** A table of each member's Paxos state at one step, in the column of its zone. */
export function Configuration({ record, scheduler, at, part }: ViewProps): JSX.Element {
  const { members } = record
  const { futures = [] } = scheduler.junction(at) ?? {}
  const zone = zoneOf(futures.length === 1 ? futures[0]?.value : undefined)
  const looks = members.map((id) => lastLookAt(record, id, at) as PaxosLook | undefined)

  const renderRow = (label: string, cells: ComponentChildren): JSX.Element => (
    <>
      <small>{label}</small>
      {cells}
    </>
  )

  return (
    <div
      class={`valence-state ${zone} ${part(`state-${at}`, zone)}`}
      style={{ gridTemplateColumns: `auto repeat(${members.length}, 1fr)` }}
    >
      {renderRow(
        `step ${at}`,
        members.map((id) => <b>{id}</b>),
      )}
      {at === 0 &&
        renderRow(
          'input',
          looks.map((look) => <Bit value={look?.input} />),
        )}
      {renderRow(
        'promised',
        looks.map((look) => <span>{look?.promised === '' ? '–' : look?.promised}</span>),
      )}
      {renderRow(
        'accepted',
        looks.map((look) => <Bit value={look?.accepted} />),
      )}
    </div>
  )
}
