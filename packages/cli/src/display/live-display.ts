/**
 * Redraws a block of text in place on a terminal. It uses the ECMA-48 sequences CUU and ED, and turns line wrapping
 * (DECAWM) off so that each line of text takes exactly one line on the screen.
 */
const ERASE_BELOW = '\u001b[0J';
const WRAP_OFF = '\u001b[?7l';
const WRAP_ON = '\u001b[?7h';

export class LiveDisplay {
  readonly #stream: NodeJS.WriteStream;
  #lines = 0;

  constructor(stream: NodeJS.WriteStream) {
    this.#stream = stream;
  }

  /**
   * Draws the text over the previous one. Only the last lines that fit are shown, because scrolling would break the
   * redraw.
   */
  draw(text: string): void {
    const lines = text.split('\n').slice(-Math.max(1, this.#stream.rows - 1));
    this.#stream.write(`${this.#back()}${WRAP_OFF}${lines.join('\n')}\n${WRAP_ON}`);
    this.#lines = lines.length;
  }

  /** Writes permanent lines in place of the block. The next `draw` appears below them. */
  leave(text: string): void {
    this.#stream.write(`${this.#back()}${text}\n`);
    this.#lines = 0;
  }

  /** Erases the block. */
  clear(): void {
    this.#stream.write(this.#back());
    this.#lines = 0;
  }

  /** Returns the sequence that moves the cursor to the block's first line and erases the block. */
  #back(): string {
    return this.#lines === 0 ? '' : `\u001b[${this.#lines}A${ERASE_BELOW}`;
  }
}
