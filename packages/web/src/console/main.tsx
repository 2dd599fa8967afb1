// The entry point of the web console, which each member serves at /console/.

import { render } from 'preact'
import { tolerateTranslation } from '../view/page-translation.ts'
import { Api } from './api.ts'
import { App } from './app.tsx'

const holder = document.querySelector('#page')
if (holder !== null) {
  tolerateTranslation(holder)
  render(<App api={new Api()} />, holder)
}
