# Rails' Active Record with mysql2. See ../drivers.ts.
require 'active_record'

ActiveRecord::Base.establish_connection(ENV['DATABASE_URL'].sub('mysql:', 'mysql2:'))
class Work < ActiveRecord::Base
  self.table_name = 'work'
end

workers = ENV['WORKERS'].to_i
$stdout.sync = true
threads = Array.new(workers) do |first|
  Thread.new do
    first.step(by: workers) do |n|
      break if File.exist?(ENV['STOP'])

      due = Time.now + ENV['PAUSE'].to_f
      begin
        ActiveRecord::Base.connection_pool.with_connection do
          Work.transaction { [1, 2].each { |half| Work.create!(client: ENV['CLIENT'], n: n, half: half) } }
        end
        $stdout.write("#{n} ok\n")
      rescue ActiveRecord::ActiveRecordError, Mysql2::Error => e
        $stdout.write("#{n} error #{e.cause.try(:error_number)} #{e.message.lines.first.chomp}\n")
      end
      sleep([0, due - Time.now].max)
    end
  end
end
threads.each(&:join)
