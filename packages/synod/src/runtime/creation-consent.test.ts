import { expect, test } from 'vitest'
import { aConsentDate, isConsentCurrent } from './creation-consent.ts'

test.each([
  ['2027-01-06', false],
  ['2027-01-07', true],
  ['2027-01-08', true],
  ['2027-01-09', true],
  ['2027-01-10', false],
  ['2099-01-08', false],
  ['', false],
  [undefined, false],
])('on 2027-01-08, the consent %s is current: %s', (date, isCurrent) => {
  for (const time of ['00:00:00', '23:59:59'])
    expect(isConsentCurrent(date, Date.parse(`2027-01-08T${time}Z`))).toBe(isCurrent)
})

test.each([true, 'true', '2027-1-8', '2027-02-30', '2027-01-08T10:00Z', new Date(0)])('%j is not a date', (value) => {
  expect(aConsentDate.accepts(value)).toBe(false)
})
