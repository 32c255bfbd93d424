class Invoice < ActiveRecord::Base
  validates :order_id, :amount, presence: true
end
