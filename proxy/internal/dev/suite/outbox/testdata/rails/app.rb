require "active_record"
require "active_support/json"

ActiveRecord::Base.establish_connection(ENV.delete("DATABASE_URL").sub("mysql:", "mysql2:"))

class ApplicationRecord < ActiveRecord::Base
  self.abstract_class = true
end

class Order < ApplicationRecord; end

if ARGV == ["migrate"]
  require_relative "migration"
  CreateOutbox.migrate(:up)
  exit
end

require_relative "model"
[17, 17, 18].each do |id|
  place_order(id)
rescue ActiveRecord::RecordNotUnique
  puts "duplicate"
end
