import type { JSX } from 'preact'
import { shownIndexes, type FoundLog } from '../lenses/parts/generic-log.ts'
import type { StateLook } from '../lenses/parts/generic.ts'
import { lastLookAt, lookAt } from '../recording/recording.ts'
import { Ring } from '../view/ring.tsx'
import type { PictureProps } from './picture.ts'

interface TableProps extends PictureProps {
  /** Each member's latest visible state, even if it is down. */
  readonly looks: readonly (StateLook | undefined)[]
}

// Log entries are as wide as the longest text, within these limits. All three are in pixels.
const entryWidthMin = 48
const entryWidthMax = 110
const letterWidth = 8
/** The style sheet has this many colors, which the terms use in turn. */
const hues = 6

/** For protocols without a lens, such as a user's own: the members' logs if they have any, and their other fields. */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at } = props
  const looks: TableProps['looks'] = record.members.map((id) => lastLookAt(record, id, at))
  return (
    <div class="beside-ring state-picture">
      <Ring {...props} below={360} />
      <div class="state-tables">
        {looks.some((look) => look?.log !== undefined) && <Logs {...props} looks={looks} />}
        <Fields {...props} looks={looks} />
      </div>
    </div>
  )
}

function Logs({ record, at, width, isPhone, looks }: TableProps): JSX.Element {
  const logs = looks.flatMap((look) => look?.log ?? [])
  const entries = logs.flatMap((log) => [...log.entries.values()])
  const hasTerms = entries.some(({ term }) => term !== undefined)

  // The table has the whole width on a phone, and otherwise two thirds. 40 pixels are left for the members' names.
  const space = (isPhone === true ? width : (width * 2) / 3) - 40
  const longestText = entries.reduce((most, { text }) => Math.max(most, text.length), 0)
  const entryWidth = Math.min(entryWidthMax, Math.max(entryWidthMin, (longestText + 2) * letterWidth))
  const indexes = shownIndexes(logs, Math.max(3, Math.floor(space / entryWidth)))

  return (
    <table class="own-logs">
      <caption>
        {hasTerms && 'The small number is the term.'}

        {logs.some(({ committed }) => committed !== undefined) && ' Filled entries are committed.'}
      </caption>
      <thead>
        <tr>
          <th scope="col">Log</th>
          {indexes.map((index, i) => (
            <th scope="col">{index > (indexes[i - 1] ?? 0) + 1 ? `… ${index}` : index}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {record.members.map((id, row) => (
          <tr data-down={lookAt(record, id, at) === undefined}>
            <th scope="row">{id}</th>
            {indexes.map((index) => (
              <Entry log={looks[row]?.log} index={index} />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}

function Entry({ log, index }: { readonly log: FoundLog | undefined; readonly index: number }): JSX.Element {
  const entry = log?.entries.get(index)
  if (entry === undefined) return <td />

  const { term, text, detail } = entry
  // Term 1 gets hue 1, and so on in a cycle. An entry without a term counts as term 1.
  const hue = (((term ?? 1) + hues - 1) % hues) + 1
  const style = { '--hue': `var(--hue-${hue}, var(--soft))` }
  return (
    <td data-committed={index <= (log?.committed ?? 0)} style={style} title={detail}>
      <small>{term}</small> {text}
    </td>
  )
}

function Fields({ record, at, looks }: TableProps): JSX.Element {
  // A log has its own table, and then the ring shows the roles, so neither is repeated here.
  const names = looks.flatMap((look) =>
    Object.keys(look?.fields ?? {}).filter(
      (name) => look?.log === undefined || ![look.log.field, 'role'].includes(name),
    ),
  )

  return (
    <div class="own-fields" tabIndex={0} role="group" aria-label="State">
      <table>
        <thead>
          <tr>
            <th scope="col">State</th>
            {record.members.map((id) => (
              <th scope="col">{lookAt(record, id, at) === undefined ? `${id} (down)` : id}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {[...new Set(names)].map((name) => (
            <tr>
              <th scope="row">{name}</th>
              {looks.map((look) => {
                const text = String(look?.fields?.[name] ?? '')
                return (
                  <td title={text}>
                    <span>{text}</span>
                  </td>
                )
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}
